#include "tests/simulator/tests/directed_table.h"

#include <chrono>
#include <variant>

#include <gtest/gtest.h>

#include "base/check.h"

namespace eddy::sim {

namespace {

Plan PlanOfDirectedTable(Duration reap_after, size_t operations_max) {
  const auto exactly = [](Duration length) { return Span{length, length}; };
  Plan plan;
  plan.seed = 1;
  plan.partition_bits = plan.node.partition_bits = 3;
  plan.node.anti_entropy_period = std::chrono::seconds(5);
  plan.node.reap_after = reap_after;
  plan.node.operations_max = operations_max;
  plan.node.tree_age_max = Duration{};
  plan.network.delay = exactly(std::chrono::microseconds(500));
  plan.network.stall_before_reset = exactly(std::chrono::seconds(1));
  plan.network.reconnect = exactly(std::chrono::milliseconds(100));
  plan.disk.sync = exactly(std::chrono::milliseconds(1));
  plan.tables.emplace().deadline = plan.node.deadline_default;
  return plan;
}

}  // namespace

DirectedTable::DirectedTable(PlantedBug bug, Duration reap_after, size_t operations_max)
    : Machines(PlanOfDirectedTable(reap_after, operations_max), bug, {}) {
  for (NodeIndex index; index.value < plan_.nodes; ++index.value) Start(index);
  RunFor(std::chrono::seconds(10));
  Change(NodeIndex{0}, [](std::optional<insight::Table>* table) {
    *table = DefinitionOfTable(kScratchTable, "");
    return Status();
  });
  RunFor(std::chrono::seconds(5));
}

void DirectedTable::Start(NodeIndex index) {
  CHECK(At(index).Start());
  network_->ProcessUp(index);
}

void DirectedTable::Kill(NodeIndex index) {
  At(index).Kill();
  network_->ProcessDown(index, false);
}

server::TableRef DirectedTable::Definition(NodeIndex at) {
  server::TableRef table;
  At(at).CallTables(
      [&](SimTables* host) { table = host->service().catalogue().Find(kScratchTable); });
  CHECK(table != nullptr);
  return table;
}

void DirectedTable::RunFor(Duration length) {
  const VirtualTime until = world_.now + length;
  while (!world_.queue.empty() && world_.queue.next_time() <= until) {
    Event event{};
    if (!TakeEvent(&event)) continue;
    CHECK(DispatchToMachines(event));
  }
  world_.now = until;
}

bool DirectedTable::RunUntil(const std::function<bool()>& holds) {
  const VirtualTime until = world_.now + std::chrono::minutes(2);
  while (!holds() && world_.now < until) RunFor(std::chrono::milliseconds(10));
  return holds();
}

void DirectedTable::SendDropped() {
  Drop({});
  for (auto& [from, to, message] : std::exchange(dropped_, {})) Sent(from, to, std::move(message));
}

NodeIndex DirectedTable::LeaderOf(const std::function<void()>& write) {
  std::optional<NodeIndex> leader;
  Drop([&](NodeIndex from, NodeIndex, const wire::PeerMessage& message) {
    const auto* const request = std::get_if<wire::WriteRequest>(&message);
    if (request != nullptr && request->op != 0) leader = from;
    return false;
  });
  write();
  Drop({});
  CHECK(leader.has_value());
  return *leader;
}

void DirectedTable::Change(NodeIndex at, const server::Catalogue::Edit& edit) {
  const Status changed = Call<void>(at, [&](server::TableService* service) {
    return service->catalogue().Change(std::string(kScratchTable), edit, "a test");
  });
  EXPECT_TRUE(changed.has_value()) << changed.error().text;
}

void DirectedTable::Write(NodeIndex at, const ItemOperation& operation,
                          server::Invocation invocation) {
  const auto written = Call<tables::ItemResult>(at, WriteRequest(operation, invocation));
  EXPECT_TRUE(written.has_value()) << written.error().text;
}

DirectedTable::Request<tables::ItemResult> DirectedTable::WriteRequest(
    const ItemOperation& operation, server::Invocation invocation) {
  return [write = WriteOf(0, operation), invocation](server::TableService* service) {
    return service->writer().Write({service->catalogue().Find(kScratchTable), write}, invocation);
  };
}

void DirectedTable::ChangeLinks(NodeIndex index, void (Network::*change)(NodeIndex, NodeIndex)) {
  for (NodeIndex other; other.value < plan_.nodes; ++other.value) {
    if (other == index) continue;
    std::invoke(change, *network_, index, other);
    std::invoke(change, *network_, other, index);
  }
}

void DirectedTable::Wrong(std::string what) { ADD_FAILURE() << what; }

void DirectedTable::Sent(NodeIndex from, NodeId to, wire::PeerMessage&& message) {
  if (filter_ && filter_(from, IndexOf(to), message)) {
    dropped_.emplace_back(from, to, std::move(message));
    return;
  }
  Machines::Sent(from, to, std::move(message));
}

}  // namespace eddy::sim
