#include "tests/simulator/tables/table_calls.h"

#include <chrono>

namespace eddy::sim {

namespace {

bool HasLeftTheRing(const SimNode& node) {
  const ring::LayoutHistory* const layouts = node.layouts();
  return layouts != nullptr && layouts->newest().Find(node.id()) == nullptr;
}

}  // namespace

server::Future<bool> TableCalls::Sleep(Duration length) {
  const server::Future<bool> end;
  After(length, [wake = end.Callback()] { wake(true); });
  return end;
}

void TableCalls::After(Duration length, std::function<void()> step, Event::Kind kind,
                       NodeIndex node) {
  world_.Schedule(length, {.kind = kind, .node = node, .peer = {}, .argument = next_step_});
  steps_.emplace(next_step_++, std::move(step));
}

void TableCalls::Send(SimTables::Call call, const std::function<void(Error)>& fail) {
  NodeIndex index{static_cast<uint8_t>(random_.Below(nodes_.size()))};
  // The last checks need many calls in a row to succeed, and a removed node never serves again.
  for (size_t left = nodes_.size(); is_patient_ && left > 0; --left) {
    if (!HasLeftTheRing(*nodes_[index.value])) break;
    index.value = static_cast<uint8_t>((index.value + 1U) % nodes_.size());
  }
  const auto hang_up = [fail] { fail({Code::kUnknownOutcome, "no reply"}); };
  const auto arrive = [this, index, call = std::move(call), fail, hang_up] {
    SimNode& node = *nodes_[index.value];
    if (!node.ready() || node.stopping()) {
      call.ended();
      return fail({Code::kUnavailable, "not serving"});
    }
    world_.trace.Tell(world_.now, "n{} takes a call on a table", index.value);
    const auto ended = [this, told = call.ended, hang_up] {
      told();
      After(2 * kWayMax, hang_up);
    };
    node.CallTables([&](SimTables* tables) { tables->Begin({call.run, ended}); });
  };
  After(DrawWay(), arrive, Event::Kind::kTableCall, index);
  // An attempt that is given up early races with the next one.
  const Duration patience = is_patient_            ? std::chrono::seconds(30)
                            : random_.Chance(1, 8) ? Duration(random_.Below(30'000))
                                                   : std::chrono::milliseconds(1'500);
  After(patience, hang_up);
}

}  // namespace eddy::sim
