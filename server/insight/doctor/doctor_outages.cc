#include "server/insight/doctor/doctor_outages.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "ring/machine.h"
#include "server/insight/verdict/regions.h"

namespace eddy::insight {

namespace {

bool ReportsLastingOutage(const NodeFacts& observer, const std::string& name) {
  if (!HasAnswered(observer.view) || !observer.cluster || !observer.cluster->contains("members"))
    return false;
  for (const auto& member : observer.cluster->at("members")) {
    if (member.value("name", "") != name) continue;
    // Version 0.4 does not report the duration.
    if (!member.contains("down_ms")) {
      return member.value("gossip", "") != "alive" && member.value("gossip", "") != "suspect";
    }
    return std::chrono::milliseconds(ReportedFigure(member, "down_ms").value_or(0)) >=
           kLastingOutage;
  }
  return false;
}

// As membership commands name them: whole machines, or else single cores.
std::set<std::string> NamesOfDown(const std::vector<NodeView>& views) {
  std::set<std::string_view> machines_up;
  for (const NodeView& view : views) {
    if (view.status) machines_up.insert(ring::MachineOf(view.member.name));
  }
  std::set<std::string> names;
  for (const NodeView& view : views) {
    if (view.status) continue;
    const std::string machine(ring::MachineOf(view.member.name));
    const std::string core = view.member.name == machine ? machine + ".core1" : view.member.name;
    names.insert(machines_up.contains(machine) ? core : machine);
  }
  return names;
}

bool DelaysPartitions(const std::vector<NodeFacts>& nodes, const std::string& name) {
  const auto awaits_it = [&](const auto& partition) {
    return partition.value("absent", std::set<std::string>()).contains(name);
  };
  return std::ranges::any_of(nodes, [&](const NodeFacts& node) {
    if (!node.cluster || !node.cluster->contains("moves")) return false;
    const auto& moves = node.cluster->at("moves");
    return moves.contains("partitions") && std::ranges::any_of(moves.at("partitions"), awaits_it);
  });
}

bool AcknowledgesOneCopy(const BucketRules& rules) {
  return std::ranges::any_of(rules.classes, [&](const BucketClass& buckets) {
    return std::ranges::any_of(buckets.groups[rules.reading], [](const ReplicaGroup& group) {
      return group.quorums.back().w == 1;
    });
  });
}

}  // namespace

bool IsOutageLasting(const std::vector<NodeFacts>& nodes) {
  const std::vector<NodeView> views = ViewsOf(nodes);
  std::vector<const NodeFacts*> up;
  std::vector<const NodeFacts*> down;
  for (const NodeFacts& node : nodes) (IsUp(node.view, views) ? up : down).push_back(&node);
  for (const NodeFacts* observer : up) {
    for (const NodeFacts* node : down) {
      if (!ReportsLastingOutage(*observer, node->view.member.name)) return false;
    }
  }
  return !up.empty();
}

Advice AdviseOnOutage(const NodeView& down, bool has_namesake, const std::vector<NodeFacts>& nodes,
                      const std::optional<BucketRules>& rules) {
  std::vector<NodeView> views = AsMembersSeeThem(ViewsOf(nodes));
  for (NodeView& view : views) {
    if (IsOtherNode(view)) view.status = Fail(Code::kUnavailable, "");
  }
  const std::string machine(ring::MachineOf(down.member.name));
  const std::string restart =
      has_namesake
          ? fmt::format("if the data directory of {} still exists, restart the node with it",
                        machine)
          : "restart the node and it catches up by itself";
  const std::set<std::string> all_down = NamesOfDown(views);
  const bool can_decide = CanDecide(DescribeRegions(views));
  const bool may_lose_data =
      !can_decide || all_down.size() > 1 || (rules && AcknowledgesOneCopy(*rules));
  if (may_lose_data && !IsOutageLasting(nodes)) {
    return {
        "{}; giving it up could lose data, so doctor explains that only when all running members "
        "report that it has been down for {} seconds",
        restart, kLastingOutage.count()};
  }
  // A replacement is voted on, so without a majority the lost members must be given up first.
  if (!can_decide) {
    return {
        "{}; if a majority of the nodes is permanently lost, remove them: {}; then start their "
        "replacements with empty data directories and without --replace",
        restart, Command("eddyctl cluster force-layout --lost {}", fmt::join(all_down, ","))};
  }
  if (has_namesake) {
    return {"{}; only if it is permanently lost, let the new node take over: {}", restart,
            std::vector{Command("eddyctl cluster replace {0} {0} --force", down.member.name),
                        Command("eddyctl cluster commit")}};
  }
  if (DelaysPartitions(nodes, down.member.name) && all_down.contains(machine)) {
    return {
        "moving partitions wait for it: {}; if its disk is lost, start a replacement with an empty "
        "data directory and --replace {}, or remove it: {}",
        restart, ShellQuoted(machine),
        std::vector{Command("eddyctl cluster leave {} --force", machine),
                    Command("eddyctl cluster commit")}};
  }
  return {
      "{}; if its disk is lost, start a replacement with an empty data directory and --replace {}",
      restart, ShellQuoted(machine)};
}

}  // namespace eddy::insight
