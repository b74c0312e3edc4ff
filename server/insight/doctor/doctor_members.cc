#include "server/insight/doctor/doctor_members.h"

#include <algorithm>
#include <bit>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "ring/partition.h"
#include "server/insight/doctor/doctor_outages.h"
#include "server/insight/doctor/doctor_regions.h"
#include "server/insight/verdict/upgrade.h"
#include "wire/hello.h"
#include "wire/releases.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// With fewer, one partition more or less is over a quarter of what a member leads.
constexpr uint64_t kPartitionsPerMemberMin = 4;
constexpr uint64_t kPartitionsPerMemberAdvised = 32;

// The texts that any member lists in this field of cluster.show.
std::set<std::string> ListedByMembers(const std::vector<NodeFacts>& nodes, const char* field) {
  std::set<std::string> texts;
  for (const NodeFacts& node : nodes) {
    if (node.cluster) texts.merge(node.cluster->value(field, std::set<std::string>()));
  }
  return texts;
}

void ExaminePendingChanges(Diagnosis* diagnosis) {
  const std::vector<NodeFacts>& nodes = diagnosis->nodes();
  for (const std::string& change : ListedByMembers(nodes, "staged")) {
    diagnosis->Warning("a change is staged, and the next commit applies it: " + change,
                       {"review it with '{}', or discard it with '{}'",
                        Command("eddyctl cluster plan"), Command("eddyctl cluster clear")});
  }
  const std::set<std::string> waiting = ListedByMembers(nodes, "waiting");
  for (const std::string& change : waiting) {
    diagnosis->Warning(change, {"it continues by itself; to withdraw it, run: {}",
                                Command("eddyctl cluster cancel")});
  }
  for (const std::string& leaver : ListedByMembers(nodes, "leaving")) {
    diagnosis->Warning(
        leaver,
        {"keep it running, because it may have the only copy of a write outside one zone. It "
         "leaves when those members are up and have disk space, or are replaced; to keep it, give "
         "it a weight: {}",
         Command("eddyctl cluster set-weight NAME WEIGHT")});
  }
  for (const std::string& order : ListedByMembers(nodes, "failed_orders")) {
    diagnosis->Warning(order, {"give the order again if you still want it, or dismiss it with: {}",
                               Command("eddyctl cluster clear")});
  }
  std::set<std::string> askers;
  std::set<std::string> pending;
  for (const NodeFacts& node : nodes) {
    if (!node.cluster) continue;
    for (const Json& order : node.cluster->value("orders", Json::array())) {
      const auto explains = [&](const std::string& text) {
        return text.starts_with(order.get<std::string>());
      };
      if (std::ranges::any_of(waiting, explains) ||
          !pending.insert(order.get<std::string>()).second)
        continue;
      diagnosis->Warning(fmt::format("{} has a pending membership change: {}",
                                     node.view.member.name, order.get<std::string>()),
                         "a majority of the members must be up to commit it");
    }
    for (const Json& asker : node.cluster->value("askers", Json::array())) {
      if (!AsksForNewRegion(nodes, node, asker.get<std::string>()))
        askers.insert(asker.get<std::string>());
    }
  }
  for (const std::string& name : askers) {
    const auto member =
        std::ranges::find(nodes, name, [](const NodeFacts& node) { return node.view.member.name; });
    if (member == nodes.end()) {
      diagnosis->Warning(fmt::format("{} asks to join", name),
                         {"to admit it, run: {}", Command("eddyctl cluster join {}", name)});
    } else if (IsUp(member->view, ViewsOf(nodes))) {  // otherwise ExamineNodes reports it
      diagnosis->Warning(
          fmt::format("a new node asks to join as {}, which is the name of a member", name),
          "give the new node a name of its own");
    }
  }
}

// A new one until there are three, and then the one with the least weight.
std::string ZoneToPropose(std::map<std::string, uint64_t> weight_of_zone) {
  weight_of_zone.erase("");
  if (weight_of_zone.size() >= 3) {
    return std::ranges::min_element(weight_of_zone, {},
                                    [](const auto& zone) { return zone.second; })
        ->first;
  }
  const std::string& model = weight_of_zone.begin()->first;
  const std::string stem = model.substr(0, model.find_last_not_of("0123456789") + 1);
  for (int number = 1;; ++number) {
    std::string name = fmt::format("{}{}", stem, number);
    if (!weight_of_zone.contains(name)) return name;
  }
}

bool HasMissedRemoval(const NodeFacts& node) {
  return CounterOf(node.view, "now_missed_removal") > 0U;
}

// Nothing tells an old disk from one with another history, so no advice gives up a directory.
void ExamineMissedRemovals(Diagnosis* diagnosis) {
  const auto round_of = [](const NodeFacts& node) {
    return CounterOf(node.view, "now_removal_round").value_or(0);
  };
  const auto add = [](const NodeFacts& node, std::vector<std::string>* machines) {
    const std::string machine(ring::MachineOf(node.view.member.name));
    if (std::ranges::count(*machines, machine) == 0) machines->push_back(machine);
  };
  std::vector<std::string> behind;
  uint64_t known_round = 0;
  std::string reason;
  for (const NodeFacts& node : diagnosis->nodes() | std::views::filter(HasMissedRemoval)) {
    add(node, &behind);
    known_round = std::max(known_round, round_of(node));
    reason = node.view.status->reason;
  }
  if (behind.empty()) return;
  std::vector<std::string> ahead;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!HasMissedRemoval(node) && round_of(node) > known_round) add(node, &ahead);
  }
  const std::string stopped =
      fmt::format("{} {} nothing", Listed(behind), behind.size() == 1 ? "serves" : "serve");
  if (behind.size() == 1 && ahead.size() > 1) {
    return diagnosis->Problem(
        fmt::format("{}, because it runs on a snapshot or copy that has missed a removal of "
                    "tombstones, and could bring deleted keys back",
                    stopped),
        {"start it on its newer data directory. If that is gone, keep this one, and start the "
         "node on a new directory with --replace {}; writes that only this node had are then lost",
         behind.front()});
  }
  // A copy on an address of its own is not asked, but the nodes know its name.
  const std::string claimant = ahead.empty() ? "that node" : Listed(ahead);
  diagnosis->Problem(
      ahead.empty()
          ? fmt::format("{}: {}", stopped, reason)
          : fmt::format("{}, because {} {} a later removal of tombstones. Either side may run on "
                        "a snapshot or copy",
                        stopped, claimant, ahead.size() == 1 ? "claims" : "claim"),
      {"keep all data directories. If the copy is on {}, as after a recovery drill, stop it, and "
       "the others serve again. Otherwise start {} on newer directories, or stop all nodes and "
       "restore all their directories into a new cluster (see '{}')",
       claimant, Listed(behind), Command("eddyctl help backup restore")});
}

}  // namespace

void ExamineNodes(Diagnosis* diagnosis, const std::optional<BucketRules>& rules,
                  std::string& good) {
  const std::vector<NodeView> views = ViewsOf(diagnosis->nodes());
  const size_t count = CountNodes(views);
  good = count == 1 ? "the only node is up and ready"
                    : fmt::format("all {} nodes are up and ready", count);
  const std::set<std::string> askers = ListedByMembers(diagnosis->nodes(), "askers");
  for (const NodeFacts& node : diagnosis->nodes()) {
    const wire::MemberStatus& member = node.view.member;
    // ExamineRegions has one finding for all nodes of such a region.
    if (IsRegionSilent(diagnosis->nodes(), member.region)) {
      good = "all nodes are up and ready, except in the regions below";
    } else if (!HasAnswered(node.view)) {
      const auto& status = node.view.status;
      const std::string cause =
          status ? "the node at its address does not have that member's data, and is not a member"
                 : status.error().text;
      if (IsUp(node.view, views)) {
        diagnosis->Warning(
            fmt::format("the cluster reaches {}, but it did not answer this "
                        "request, so most checks leave it out: {}",
                        member.name, cause),
            "try again, because it may be running a long Lua script; if this lasts, "
            "check the node's load, and the way from here to the address that it announces");
        continue;
      }
      const bool has_namesake =
          askers.contains(member.name) || (status && status->name == member.name);
      diagnosis->Problem(fmt::format("{}: {}", member.name, cause),
                         AdviseOnOutage(node.view, has_namesake, diagnosis->nodes(), rules));
    } else if (HasMissedRemoval(node)) {
      continue;  // one finding names all of them
    } else if (!node.view.status->ready) {
      diagnosis->Problem(fmt::format("{} is not ready: {}", member.name, node.view.status->reason),
                         "check the node's log for the cause");
    } else if (node.view.status->store_failed &&
               CounterOf(node.view, "now_outdated_disk").value_or(0) == 0) {
      diagnosis->Problem(
          fmt::format("{} stores no writes: {}", member.name, node.view.status->reason),
          "other replicas lead its databases and tables; check its disk with iostat and dmesg");
    } else if (!node.process || !node.config || !node.cluster) {
      diagnosis->Warning(
          fmt::format("{} did not answer every request, so some checks leave it out", member.name),
          {"the node may be overloaded; try again with a longer timeout: {}",
           Command("eddyctl doctor --timeout 10s")});
    }
  }
}

void ExamineCopiedDirectories(Diagnosis* diagnosis) {
  ExamineMissedRemovals(diagnosis);
  std::map<std::string, std::string> copies;  // their hosts, by name
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
    if (HasMissedRemoval(node)) continue;
    if (CounterOf(node.view, "now_outdated_disk") > 0U) {
      diagnosis->Problem(fmt::format("{} runs on an old snapshot or copy of its data directory, "
                                     "and does not vote until it has caught up",
                                     name),
                         "it catches up by itself once all other replicas are up: start them, or "
                         "replace those that are lost");
    } else if (CounterOf(node.view, "outdated_disks_found") > 0U) {
      diagnosis->Warning(
          fmt::format("{} ran on an old snapshot or copy of its data directory, and has caught up",
                      name),
          "writes that only this node had are lost; its next restart clears this warning");
    }
    if (!node.process) continue;
    for (const Json& copy : node.process->value("second_copies", Json::array())) {
      copies[copy.value("name", "")] = copy.value("host", "");
    }
  }
  for (const auto& [name, host] : copies) {
    diagnosis->Problem(
        fmt::format("a second copy of {} runs at {}, and the members refuse it", name, host),
        "stop the process that runs on the copy, and keep both data directories. If the refused "
        "one is the original, restart it afterwards");
  }
}

// Finds nodes that contact the members, but belong to a separately bootstrapped cluster.
void ExamineClusters(Diagnosis* diagnosis, std::string&) {
  std::map<std::string, std::string> apart;  // where each answers, by name
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.process) continue;
    for (const Json& other : node.process->value("founded_apart", Json::array())) {
      apart[other.at("name").get<std::string>()] =
          fmt::format("{}:{}", other.at("host").get<std::string>(), other.at("native").get<int>());
    }
  }
  if (apart.empty()) return;
  std::vector<std::string> names;
  for (const auto& [name, address] : apart) names.push_back(name);
  diagnosis->Problem(
      fmt::format("{} {} to another cluster with the same name that was bootstrapped separately: "
                  "the two do not share data",
                  Listed(names), names.size() == 1 ? "belongs" : "belong"),
      {"inspect the other cluster with '{}' and decide which one to keep; save any data that only "
       "the other one has with '{}'; then stop its nodes, and start them on new data directories "
       "with the seeds of the cluster you keep (add --replace NAME if it has a member of the "
       "same name)",
       Command("eddyctl status --node {}", apart.begin()->second), Command("eddyctl export")});
}

void ExamineVersions(Diagnosis* diagnosis, std::string_view version, std::string& good) {
  std::map<std::string, std::vector<std::string>> nodes;  // by software
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (node.view.status) nodes[ReleaseOf(node.view)].push_back(node.view.member.name);
  }
  const Upgrade upgrade = UpgradeOf(ViewsOf(diagnosis->nodes()));
  size_t newest = 0;
  for (const auto& [software, names] : nodes)
    newest = std::max(newest, wire::ReleaseIndexOf(software));
  std::vector<std::string> too_old;
  for (const auto& [software, names] : nodes) {
    if (wire::ReleaseIndexOf(software) + (upgrade.is_finished() ? 0 : 1) < newest) {
      too_old.insert(too_old.end(), names.begin(), names.end());
    }
  }
  if (too_old.empty() && upgrade.is_under_way()) {
    diagnosis->Warning(
        fmt::format("the upgrade to {} is {}", nodes.rbegin()->first, SayUpgrade(upgrade)),
        {"{}", AdviseOnUpgrade(upgrade)});
  }
  if (!too_old.empty()) {
    diagnosis->Problem(fmt::format("{} {} an old version, which the newer nodes refuse",
                                   Listed(too_old), too_old.size() == 1 ? "runs" : "run"),
                       {"{}", wire::AdviceForOldNode(upgrade.common_format)});
  } else if (nodes.size() > 1) {
    std::vector<std::string> parts;
    for (const auto& [software, names] : nodes) {
      parts.push_back(
          fmt::format("{} {} {}", Listed(names), names.size() == 1 ? "runs" : "run", software));
    }
    diagnosis->Warning(fmt::format("{}", fmt::join(parts, "; ")),
                       "mixed versions are supported only during a rolling upgrade: 'eddyctl "
                       "upgrade status' shows the next step");
  } else if (!nodes.empty()) {
    good = fmt::format("all nodes run {}", nodes.begin()->first);
    if (!nodes.begin()->first.ends_with(fmt::format(" {}", version))) {
      diagnosis->Warning(
          fmt::format("the nodes run {}, and this is eddyctl {}", nodes.begin()->first, version),
          "use the same version of eddyctl as the nodes");
    }
  }
}

Advice AdviceForMove(const std::vector<NodeFacts>& nodes) {
  const Command members("eddyctl members");
  const Command wait("eddyctl cluster wait");
  const auto refuses_to_cancel = [](const NodeFacts& node) {
    return node.cluster && !node.cluster->value("can_cancel", true);
  };
  if (std::ranges::any_of(nodes, refuses_to_cancel)) {
    return {"'{}' shows what it waits for; '{}' waits until it is done", members, wait};
  }
  return {"'{}' shows what it waits for; '{}' waits until it is done; '{}' takes the change back",
          members, wait, Command("eddyctl cluster cancel")};
}

void ExamineLayout(Diagnosis* diagnosis, std::string& good) {
  std::set<uint64_t> reading;
  std::set<uint64_t> newest;
  std::map<std::string, uint64_t> weight_of_zone;
  std::vector<std::string> without_zone;
  uint64_t members = 0;
  uint64_t partitions = 0;
  for (const NodeFacts& node : diagnosis->nodes()) {
    ++members;
    const wire::MemberStatus& member = node.view.member;
    const bool is_arbiter = member.weight == 0 && !member.region.empty();
    if (member.zone.empty() && !is_arbiter) without_zone.push_back(member.name);
    if (!is_arbiter) weight_of_zone[member.zone] += member.weight;
    if (!node.view.status || IsOtherNode(node.view)) continue;
    partitions = std::max<uint64_t>(partitions, node.view.status->partitions);
    reading.insert(node.view.status->layout_version);
    newest.insert(node.view.status->layout_newest);
  }
  ExaminePendingChanges(diagnosis);
  if (!newest.empty() &&
      (reading.size() > 1 || newest.size() > 1 || *reading.begin() != *newest.rbegin())) {
    diagnosis->Warning(
        fmt::format(
            "rebalancing is in progress: data is moving to layout {}, and some reads use layout {}",
            *newest.rbegin(), fmt::join(reading, " and ")),
        AdviceForMove(diagnosis->nodes()));
  }
  if (partitions > 0 && partitions < kPartitionsPerMemberMin * members) {
    diagnosis->Warning(
        fmt::format("{} partitions are too few to spread the load evenly over {} members",
                    partitions, members),
        {"the number is fixed: bootstrap a new cluster with partitions = {} and restore a backup "
         "into it, or use fewer cores per node",
         std::min(std::bit_ceil(kPartitionsPerMemberAdvised * members),
                  uint64_t{1} << ring::kPartitionBitsMax)});
  }
  if (members < 3) {
    diagnosis->Warning(
        fmt::format("{} member{} cannot hold three replicas", members, members == 1 ? "" : "s"),
        "add nodes: three replicas of each key need at least three nodes");
  } else if (weight_of_zone.size() - weight_of_zone.contains("") == 0) {
    diagnosis->Warning(
        "no member has a zone",
        {"give each member its failure domain, such as a rack or an availability zone: {}",
         Command("eddyctl cluster set-zone {} rack1", without_zone.front())});
  } else if (!without_zone.empty()) {
    diagnosis->Warning(
        fmt::format("no zone is set for {}, although other members have one", Listed(without_zone)),
        {"set the zone, for example: {}",
         Command("eddyctl cluster set-zone {} {}", without_zone.front(),
                 ZoneToPropose(weight_of_zone))});
  } else if (weight_of_zone.size() < 3) {
    diagnosis->Warning(
        fmt::format("the three replicas of each key are in only {} zone{}", weight_of_zone.size(),
                    weight_of_zone.size() == 1 ? "" : "s"),
        "use at least three zones, so that all keys stay available when a whole zone fails");
  }
  good = fmt::format("version {} on every node, {} member{} in {} zone{}",
                     newest.empty() ? 0 : *newest.begin(), members, members == 1 ? "" : "s",
                     weight_of_zone.size(), weight_of_zone.size() == 1 ? "" : "s");
}

}  // namespace eddy::insight
