#include "server/insight/verdict/safe_stop.h"

#include <utility>

#include <fmt/core.h>

#include "base/text/text.h"
#include "ring/machine.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "server/insight/verdict/liveness.h"

namespace eddy::insight {

namespace {

// Empty if the member can do without another one.
std::string_view WeaknessOf(const NodeView& view) {
  if (!view.status) return "does not answer";
  if (!view.ready()) return "is not ready";
  if (IsOutOfSpace(view)) return "is out of disk space";
  if (CounterOf(view, "now_damaged_partitions") > 0U) return "is repairing corrupt records";
  if (view.status->layout_newest > view.status->layout_version) return "is rebalancing";
  return "";
}

// Both ends count a broken link, so any surplus of the others is a link between two of them.
bool RelaysForBrokenLink(const std::vector<NodeView>& views, std::string_view machine) {
  bool relays = false;
  uint64_t own = 0;
  uint64_t others = 0;
  for (const NodeView& view : views) {
    const bool is_own = ring::MachineOf(view.member.name) == machine;
    (is_own ? own : others) += CounterOf(view, "now_broken_links").value_or(0);
    if (is_own && CounterOf(view, "now_tunnels_relayed") > 0U) relays = true;
  }
  return relays && others > own;
}

}  // namespace

Status CheckSafeToStop(const ring::Layout& layout, std::vector<NodeView> views,
                       std::string_view machine) {
  const bool is_relay = RelaysForBrokenLink(views, machine);
  bool is_member = false;
  for (NodeView& view : views) {
    if (ring::MachineOf(view.member.name) != machine) continue;
    is_member = true;
    view.status = Fail(Code::kUnavailable, "stopped");
  }
  if (!is_member) {
    return Fail(Code::kInvalidArgument,
                fmt::format("no node is named {}: 'eddyctl members' lists them", Quoted(machine)));
  }
  for (const NodeView& view : views) {
    if (ring::MachineOf(view.member.name) == machine) continue;
    if (const std::string_view weakness = WeaknessOf(view); !weakness.empty()) {
      return Fail(Code::kUnavailable, fmt::format("{} {}", view.member.name, weakness));
    }
  }
  if (WithinReach(views).size() > 1)
    return Fail(Code::kUnavailable, "not all other nodes reach each other");
  if (is_relay) {
    return Fail(Code::kUnavailable,
                fmt::format("{} relays the traffic of a broken link, which 'eddyctl doctor' names",
                            machine));
  }
  if (Judge(layout, views).partitions_impaired > 0) {
    return Fail(
        Code::kConflict,
        fmt::format("some keys have no quorum without {}, although all other nodes are up: add "
                    "machines, or accept the downtime",
                    machine));
  }
  return {};
}

std::vector<std::string> WarnOfStop(const BucketRules& rules, std::vector<NodeView> views,
                                    std::string_view machine) {
  const std::vector<BucketVerdict> before = JudgeBuckets(rules, AsMembersSeeThem(views));
  for (NodeView& view : views) {
    if (ring::MachineOf(view.member.name) == machine)
      view.status = Fail(Code::kUnavailable, "stopped");
  }
  std::vector<BucketVerdict> worse;
  for (auto was = before.begin(); BucketVerdict & verdict : JudgeBuckets(rules, views)) {
    if (verdict.worst.IsWorseThan((was++)->worst)) worse.push_back(std::move(verdict));
  }
  std::vector<std::string> warnings;
  for (const BucketTrouble& trouble : TroublesOf(worse)) {
    warnings.push_back(fmt::format("while {} is down, {}", machine, trouble.text));
  }
  return warnings;
}

}  // namespace eddy::insight
