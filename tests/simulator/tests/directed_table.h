// Three simulated nodes with one linearizable table, for tests that direct each step. There are no
// clients or faults but those of the test. A step that does not end fails the test.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "tests/simulator/machines.h"
#include "tests/simulator/tables/sim_tables.h"
#include "tests/simulator/tables/table_items.h"

namespace eddy::sim {

class DirectedTable final : public Machines {
 public:
  // Sees each message between nodes. True: the message is lost.
  using Filter = std::function<bool(NodeIndex from, NodeIndex to, const wire::PeerMessage&)>;
  template <class T>
  using Request = std::function<server::Task<Result<T>>(server::TableService*)>;

  // The table is empty and has index 0. `reap_after`: zero keeps tombstones for ever.
  DirectedTable(PlantedBug bug, Duration reap_after,
                size_t operations_max = node::NodeOptions().operations_max);

  using Machines::At;
  // As that node knows it.
  server::TableRef Definition(NodeIndex at);

  void RunFor(Duration length);
  // False: it did not hold within two minutes.
  bool RunUntil(const std::function<bool()>& holds);
  void Drop(Filter filter) { filter_ = std::move(filter); }
  // Clears the filter, and sends what filters have dropped so far.
  void SendDropped();
  void Isolate(NodeIndex index) { ChangeLinks(index, &Network::Cut); }
  void Reconnect(NodeIndex index) { ChangeLinks(index, &Network::Mend); }
  void Start(NodeIndex index);
  void Kill(NodeIndex index);
  // Calls `write`, and learns from the messages which node led it. Clears the filter.
  NodeIndex LeaderOf(const std::function<void()>& write);

  // The result is set when the request has ended.
  template <class T>
  std::shared_ptr<std::optional<Result<T>>> Begin(NodeIndex at, const Request<T>& request) {
    auto result = std::make_shared<std::optional<Result<T>>>();
    const auto run = [request, result](SimTables* process) {
      return Keep<T>(request(&process->service()), result);
    };
    At(at).CallTables([&](SimTables* host) { host->Begin({run, [] {}}); });
    return result;
  }
  template <class T>
  Result<T> Call(NodeIndex at, const Request<T>& request) {
    const auto result = Begin<T>(at, request);
    if (RunUntil([&] { return result->has_value(); })) return **result;
    return Fail(Code::kTimeout, "the request did not end");
  }

  // Both expect success. All writes are to item 0.
  void Change(NodeIndex at, const server::Catalogue::Edit& edit);
  void Write(NodeIndex at, const ItemOperation& operation, server::Invocation invocation = {});
  static Request<tables::ItemResult> WriteRequest(const ItemOperation& operation,
                                                  server::Invocation invocation = {});

 private:
  template <class T>
  static server::Task<bool> Keep(server::Task<Result<T>> task,
                                 std::shared_ptr<std::optional<Result<T>>> kept) {
    const Result<T> result = co_await task;
    kept->emplace(result);
    co_return true;
  }
  void ChangeLinks(NodeIndex index, void (Network::*change)(NodeIndex, NodeIndex));

  // Machines.
  void Wrong(std::string what) override;
  void Sent(NodeIndex from, NodeId to, wire::PeerMessage&& message) override;
  void Answered(NodeIndex, uint64_t, wire::ClientReply) override {}
  void Applied(NodeIndex, const AppliedWrite&) override {}
  void Reaped(NodeIndex, std::string_view, std::string_view) override {}
  void Learnt(NodeIndex, const ring::LayoutHistory&) override {}
  void Learnt(NodeIndex, const cluster::Settings&) override {}
  void Stopped(NodeIndex, bool) override {}

  Filter filter_;
  std::vector<std::tuple<NodeIndex, NodeId, wire::PeerMessage>> dropped_;
};

}  // namespace eddy::sim
