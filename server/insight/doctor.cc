#include "server/insight/doctor.h"

#include <algorithm>
#include <bit>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/figures.h"
#include "ring/machine.h"
#include "ring/partition.h"
#include "ring/region.h"
#include "server/insight/cluster_verdict.h"
#include "server/insight/diagnosis.h"
#include "server/insight/doctor_access.h"
#include "server/insight/doctor_config.h"
#include "server/insight/doctor_keys.h"
#include "server/insight/doctor_regions.h"
#include "server/insight/region_risks.h"
#include "wire/hello.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

// Who writes at two nodes within that time may see the earlier write win, where the last writer
// does; and values expire that much too early or late.
constexpr milliseconds kClocksApartWarning{500};
constexpr milliseconds kClocksApartProblem{5'000};
// Of the disk, free: compactions write before they delete.
constexpr uint64_t kDiskPercentWarning = 20;
constexpr uint64_t kDiskPercentProblem = 8;
// Since all replicas were last found equal.
constexpr uint64_t kUnprovenSecondsWarning = 6 * 3600;
// How long one node's answers usually take another one, when that is worth a word: so long, and so
// many times what the quickest of the others takes.
constexpr uint64_t kSlowMicroseconds = 10'000;
constexpr uint64_t kSlowTimes = 4;
// Of a node that does not say for how many clients its files are enough: it has those of the engine
// and of the peers as well.
constexpr uint64_t kOtherFiles = 1000;

// With fewer, one partition more or less is over a quarter of what a member leads.
constexpr uint64_t kPartitionsPerMemberMin = 4;
constexpr uint64_t kPartitionsPerMemberAdvised = 32;

// A figure that a node gave, or nothing.
std::optional<uint64_t> Figure(const std::optional<Json>& object, const char* name) {
  if (!object) return std::nullopt;
  const auto found = object->find(name);
  if (found == object->end() || !found->is_number_unsigned()) return std::nullopt;
  return found->get<uint64_t>();
}

std::string Text(const std::optional<Json>& object, const char* name) {
  if (!object) return {};
  const auto found = object->find(name);
  return found != object->end() && found->is_string() ? found->get<std::string>() : "";
}

// What to do about nodes that do not answer. Who takes a lost one's place is voted on, so without a
// majority the lost ones must be given up first.
Advice AdviseSilent(const std::string& name, const std::vector<NodeFacts>& nodes) {
  std::vector<ring::Member> members;
  std::set<NodeId> answering;
  std::set<std::string_view> machines_answering;
  for (const NodeFacts& node : nodes) {
    members.push_back({.id = node.view.member.id, .name = node.view.member.name});
    if (!node.view.status) continue;
    answering.insert(node.view.member.id);
    machines_answering.insert(ring::MachineOf(node.view.member.name));
  }
  std::set<std::string> silent;
  for (const ring::Member& member : members) {
    if (answering.contains(member.id)) continue;
    const std::string machine(ring::MachineOf(member.name));
    const std::string core = member.name == machine ? machine + ".core1" : member.name;
    silent.insert(machines_answering.contains(machine) ? core : machine);
  }
  if (HasRegions(nodes) || ring::IsMajorityOfMachines(members, answering)) {
    return {
        "restart the node and it catches up by itself; if its disk is lost, start a replacement "
        "with an empty data directory and --replace {}",
        ShellQuoted(ring::MachineOf(name))};
  }
  return {
      "restart the node and it catches up by itself; if a majority of the nodes is permanently "
      "lost, remove them: {}; then start their replacements with empty data directories and "
      "without --replace",
      Command("eddyctl cluster force-layout --lost {} --yes", fmt::join(silent, ","))};
}

// Whether the node that answers at the member's address is not that member.
bool IsOtherNode(const NodeView& view) {
  return view.status && !view.status->node.IsNone() && view.status->node != view.member.id;
}

Advice AdviseTakeOver(const std::string& name) {
  return {
      "if the data directory of {} still exists, restart the node with it; only if it is "
      "permanently lost, let the new node take over: {}",
      name, Command("eddyctl cluster replace {0} {0} --force --yes", name)};
}

void ExamineNodes(Diagnosis* diagnosis, std::string& good) {
  good = fmt::format("all {} nodes are up and ready", diagnosis->nodes().size());
  for (const NodeFacts& node : diagnosis->nodes()) {
    const wire::MemberStatus& member = node.view.member;
    // ExamineRegions has one finding for all nodes of such a region.
    if (IsRegionSilent(diagnosis->nodes(), member.region)) {
      good = "all nodes are up and ready, except in the regions below";
    } else if (!node.view.status) {
      diagnosis->Problem(fmt::format("{}: {}", member.name, node.view.status.error().text),
                         AdviseSilent(member.name, diagnosis->nodes()));
    } else if (IsOtherNode(node.view)) {
      diagnosis->Problem(
          fmt::format(
              "the node at the address of {} does not have that member's data, and is not a member",
              member.name),
          node.view.status->name == member.name ? AdviseTakeOver(member.name)
                                                : AdviseSilent(member.name, diagnosis->nodes()));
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
  std::map<std::string, std::string> copies;  // their hosts, by name
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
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
        "stop the process that started later; to add it as a node, give it an empty data directory "
        "and a name of its own");
  }
}

// Whom the nodes meet and belong to no cluster with: of each side only some may be asked here.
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
       "the other one has with '{}'; then stop its nodes, empty their data directories and start "
       "them with the seeds of the cluster you keep (add --replace NAME if it has a member of the "
       "same name)",
       Command("eddyctl status --node {}", apart.begin()->second), Command("eddyctl export")});
}

void ExamineVersions(Diagnosis* diagnosis, std::string_view version, std::string& good) {
  std::map<std::string, std::vector<std::string>> nodes;  // by software
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (node.view.status) nodes[ReleaseOf(node.view)].push_back(node.view.member.name);
  }
  std::vector<std::string> too_old;
  for (const auto& [software, names] : nodes) {
    if (wire::IsTooOldToJoin(software)) too_old.insert(too_old.end(), names.begin(), names.end());
  }
  const auto refuses_them = [&](const std::string& software) {
    if (software.starts_with("eddyd 0.3.")) return nodes.begin()->first.starts_with("eddyd 0.1.");
    return !wire::IsTooOldToJoin(software);
  };
  if (!too_old.empty() && std::ranges::any_of(nodes | std::views::keys, refuses_them)) {
    diagnosis->Problem(fmt::format("{} {} a version before 0.3, which the newer nodes refuse",
                                   Listed(too_old), too_old.size() == 1 ? "runs" : "run"),
                       {"{}", wire::kUpgradeAdvice});
  } else if (nodes.size() > 1) {
    std::vector<std::string> parts;
    for (const auto& [software, names] : nodes) {
      parts.push_back(fmt::format("{} runs {}", Listed(names), software));
    }
    diagnosis->Warning(
        fmt::format("{}", fmt::join(parts, "; ")),
        "mixed versions are supported only during a rolling upgrade: finish the upgrade");
  } else if (!nodes.empty()) {
    good = fmt::format("all nodes run {}", nodes.begin()->first);
    if (!nodes.begin()->first.ends_with(fmt::format(" {}", version))) {
      diagnosis->Warning(
          fmt::format("the nodes run {}, and this is eddyctl {}", nodes.begin()->first, version),
          "use the same version of eddyctl as the nodes");
    }
  }
}

void ExamineClocks(Diagnosis* diagnosis, std::string& good) {
  const NodeFacts* first = nullptr;
  const NodeFacts* last = nullptr;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (const auto wrong = DescribeWrongClock(node.view)) {
      diagnosis->Problem(
          fmt::format("the clock of {}; it uses their time and removes no expired keys", *wrong),
          "set its clock and check NTP (chrony, or timedatectl set-ntp true); the node needs no "
          "restart");
    }
    if (!node.clock) continue;
    if (first == nullptr || node.clock->ahead < first->clock->ahead) first = &node;
    if (last == nullptr || node.clock->ahead > last->clock->ahead) last = &node;
  }
  if (first == nullptr) {
    return diagnosis->Warning("not checked: no node reported its time",
                              "check that the nodes are up, then try again");
  }
  const milliseconds apart = last->clock->ahead - first->clock->ahead;
  const milliseconds uncertain = first->clock->uncertain + last->clock->uncertain;
  good = fmt::format("within {} ms of each other (measured to within {} ms)", apart.count(),
                     uncertain.count());
  const milliseconds at_least = apart - uncertain;
  if (at_least < kClocksApartWarning) return;
  const std::string text =
      fmt::format("{} is {} ms ahead of {} (measured to within {} ms)", last->view.member.name,
                  apart.count(), first->view.member.name, uncertain.count());
  const Advice advice =
      "synchronise the clocks with NTP (chrony, or timedatectl set-ntp true): with clock skew, "
      "last-writer-wins can keep the older write and keys expire early or late";
  if (at_least < kClocksApartProblem) return diagnosis->Warning(text, advice);
  diagnosis->Problem(text, advice);
}

// Whether a lower weight would move data away from the member, to a machine with room for it.
bool CanShedData(const std::vector<NodeFacts>& nodes, const wire::MemberStatus& member) {
  constexpr size_t kUsualReplicas = 3;
  std::set<std::string_view> machines;
  std::set<std::string_view> zones;
  std::set<std::string_view> zones_with_room;
  for (const NodeFacts& node : nodes) {
    const wire::MemberStatus& other = node.view.member;
    if (other.region != member.region || other.weight == 0) continue;
    machines.insert(ring::MachineOf(other.name));
    zones.insert(other.zone);
    if (ring::MachineOf(other.name) != ring::MachineOf(member.name) &&
        CounterOf(node.view, "now_disk_free_percent").value_or(100) >= kDiskPercentWarning) {
      zones_with_room.insert(other.zone);
    }
  }
  if (machines.size() <= kUsualReplicas) return false;
  return zones.size() > kUsualReplicas ? !zones_with_room.empty()
                                       : zones_with_room.contains(member.zone);
}

void ExamineDisks(Diagnosis* diagnosis, std::string& good) {
  uint64_t least_percent = 100;
  bool known = false;
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
    if (const std::string refuses = Text(node.process, "store_refuses"); !refuses.empty()) {
      diagnosis->Problem(
          fmt::format("{} refuses writes: {}", name, refuses),
          {"check its disk; if the disk is failing, start a replacement node with --replace {}",
           ShellQuoted(name)});
    }
    const bool out_of_space = IsOutOfSpace(node.view);
    if (out_of_space) {
      diagnosis->Problem(
          fmt::format("{} refuses writes other than deletes: {}% of its disk is free, and it keeps "
                      "disk_reserve_percent in reserve",
                      name, CounterOf(node.view, "now_disk_free_percent").value_or(0)),
          "free disk space, enlarge the disk, or add nodes; to gain time, lower "
          "disk_reserve_percent in [storage] and reload the node");
    }
    if (node.process && node.process->value("store_stalled", false)) {
      diagnosis->Warning(fmt::format("the disk of {} does not keep up with its writes", name),
                         "reduce the write load, add nodes, or use a faster disk");
    }
    const auto disk = node.process ? node.process->find("disk") : Json::const_iterator();
    if (!node.process || disk == node.process->end() || !disk->is_object()) continue;
    const std::optional<Json> figures = *disk;
    const auto bytes = Figure(figures, "bytes");
    const auto free = Figure(figures, "bytes_free");
    if (!bytes || !free || *bytes == 0) continue;
    known = true;
    // The node's own figure leaves out the blocks that are reserved for root, as df does.
    const uint64_t percent = CounterOf(node.view, "now_disk_free_percent")
                                 .value_or(static_cast<uint64_t>(static_cast<double>(*free) * 100 /
                                                                 static_cast<double>(*bytes)));
    least_percent = std::min(least_percent, percent);
    if (percent >= kDiskPercentWarning || out_of_space) continue;
    const std::string text = fmt::format("{} has {} free ({}%) at {}", name, FormatBytes(*free),
                                         percent, Text(node.process, "data_dir"));
    const Advice advice =
        !CanShedData(diagnosis->nodes(), node.view.member)
            ? Advice("free disk space, enlarge the disk, or add nodes")
            : Advice("free disk space, enlarge the disk, or move data to other nodes: {}",
                     Command("eddyctl cluster set-weight {} {}", name,
                             std::max(node.view.member.weight / 2, 1U)));
    percent < kDiskPercentProblem ? diagnosis->Problem(text, advice)
                                  : diagnosis->Warning(text, advice);
  }
  good = known ? fmt::format("at least {}% free on every node", least_percent)
               : "no node reported a data disk";
}

void ExamineFiles(Diagnosis* diagnosis, std::string&) {
  for (const NodeFacts& node : diagnosis->nodes()) {
    const auto most = Figure(node.process, "open_files_max");
    if (!most || !node.config) continue;
    uint64_t connections = 0;
    for (const Json& setting : node.config->at("settings")) {
      if (setting.at("key") == "connections_max") {
        connections = setting.at("value").get<uint64_t>();
      }
    }
    const uint64_t clients =
        Figure(node.process, "clients_max").value_or(*most - std::min(*most, kOtherFiles));
    if (clients >= connections) continue;
    diagnosis->Warning(fmt::format("{} may open {} files: enough for {} clients, but "
                                   "connections_max is {}",
                                   node.view.member.name, *most, clients, connections),
                       "raise the limit (LimitNOFILE= in the unit, ulimit -n in a shell), or lower "
                       "connections_max");
  }
}

void ExaminePendingChanges(Diagnosis* diagnosis) {
  const std::vector<NodeFacts>& nodes = diagnosis->nodes();
  std::set<std::string> askers;
  for (const NodeFacts& node : nodes) {
    if (!node.cluster) continue;
    for (const Json& order : node.cluster->value("orders", Json::array())) {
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
    } else if (!IsOtherNode(member->view)) {  // which ExamineNodes reports
      diagnosis->Warning(
          fmt::format("a new node asks to join as {}, which is the name of a member", name),
          member->view.status ? Advice("give the new node a name of its own")
                              : AdviseTakeOver(name));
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
            "rebalancing is in progress: data is streaming to layout {}, and reads use layout {}",
            *newest.rbegin(), fmt::join(reading, " and ")),
        {"'{}' shows which nodes are not done yet; '{}' waits until all are",
         Command("eddyctl members"), Command("eddyctl cluster wait")});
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
  good = fmt::format("version {} on every node, {} members in {} zones",
                     newest.empty() ? 0 : *newest.begin(), members, weight_of_zone.size());
}

bool HasStandalonePort(const NodeFacts& node) { return node.view.member.doors.standalone != 0; }

void ExamineStandalonePorts(Diagnosis* diagnosis) {
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.view.status || !node.view.member.reachable || HasStandalonePort(node)) continue;
    diagnosis->Warning(
        fmt::format("{} has no standalone port, although other nodes have", node.view.member.name),
        "clients of that port cannot fail over to it: set standalone in its [listeners] and "
        "restart it");
  }
}

// The names that any node lists in this field of process.show.
std::set<std::string> NamesListedIn(const Diagnosis& diagnosis, const char* field) {
  std::set<std::string> names;
  for (const NodeFacts& node : diagnosis.nodes()) {
    if (!node.process || !node.process->contains(field)) continue;
    for (const auto& name : node.process->at(field)) names.insert(name.get<std::string>());
  }
  return names;
}

void ExamineTombstoneTables(Diagnosis* diagnosis) {
  for (const std::string& table : NamesListedIn(*diagnosis, "tombstone_tables")) {
    diagnosis->Warning(
        fmt::format("most queries of table {} skip a thousand or more deleted items, which makes "
                    "them slow",
                    table),
        "if the table is a queue, begin each query after the last item that was processed, with "
        "ExclusiveStartKey or a condition on the sort key");
  }
}

void ExamineQueues(Diagnosis* diagnosis) {
  for (const std::string& database : NamesListedIn(*diagnosis, "eventual_queues")) {
    diagnosis->Warning(
        fmt::format("clients wait for jobs in {}, which is eventually consistent: in a network "
                    "partition both sides run the same jobs and issue the same job ids, so "
                    "acknowledged jobs can be lost",
                    database),
        {"make it linearizable, with its data: '{}'; or set consistency=eventual to accept that",
         Command("eddyctl bucket set {} log=true", database)});
  }
}

// Standard buckets fail only together with nodes, which have their own findings.
void ExamineBuckets(Diagnosis* diagnosis, const BucketRules& rules, std::string& good) {
  std::vector<NodeView> views;
  for (const NodeFacts& node : diagnosis->nodes()) views.push_back(node.view);
  ExamineQueues(diagnosis);
  ExamineTombstoneTables(diagnosis);
  const std::vector<BucketVerdict> verdicts = JudgeBuckets(rules, views);
  good = TroublesOf(verdicts, true).empty() ? "all are readable and writable"
                                            : "not checked further until the nodes are back";
  for (const BucketTrouble& trouble : TroublesOf(verdicts, false)) {
    if (trouble.is_closed) {
      good = trouble.text;
    } else {
      diagnosis->Problem(trouble.text, trouble.advice);
    }
  }
  if (const auto risk = FindRegionRisk(rules)) diagnosis->Warning(risk->text, risk->advice);
  // A region that is down has its own finding.
  const auto is_region_down = [&](const NodeView& view) {
    return IsRegionSilent(diagnosis->nodes(), view.member.region);
  };
  const auto has_loss = [](const BucketClass& buckets) { return !buckets.loss.empty(); };
  if (std::ranges::none_of(views, is_region_down) &&
      std::ranges::none_of(rules.classes, has_loss) && HasKeysWithoutReplica(rules, views)) {
    diagnosis->Problem(
        "all replicas of some keys are on the nodes that are down, so replacing or removing those "
        "nodes loses these keys",
        "restart as many of them with their data as you can; if their disks are lost, replace them "
        "and then restore a backup");
  }
}

void ExamineReplicas(Diagnosis* diagnosis, std::string& good) {
  std::vector<std::string> unproven;
  std::optional<uint64_t> oldest;
  std::map<std::string, std::vector<std::string>> hint_holders;  // by the replica that is ready
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.view.status || IsOtherNode(node.view)) continue;
    if (const auto ago = node.view.status->equal_seconds_ago) {
      oldest = std::max(oldest.value_or(0), *ago);
    } else {
      unproven.push_back(node.view.member.name);
    }
    if (!node.process || !node.process->contains("hints_for")) continue;
    for (const Json& owner : node.process->at("hints_for")) {
      const auto is_owner = [&](const NodeFacts& other) {
        return owner == other.view.member.name && other.view.ready();
      };
      if (std::ranges::none_of(diagnosis->nodes(), is_owner)) continue;
      hint_holders[owner.get<std::string>()].push_back(node.view.member.name);
    }
  }
  for (const auto& [owner, holders] : hint_holders) {
    const auto first =
        std::ranges::find(diagnosis->nodes(), holders.front(),
                          [](const NodeFacts& node) { return node.view.member.name; });
    diagnosis->Warning(fmt::format("{} still hold{} hints for {}, which is ready", Listed(holders),
                                   holders.size() == 1 ? "s" : "", owner),
                       {"this is normal shortly after a node returns; otherwise check that the "
                        "nodes can reach each other: {}",
                        Command("eddyctl members --node {}", first->view.member.doors.host)});
  }
  if (!unproven.empty() && diagnosis->nodes().size() > 1) {
    diagnosis->Warning(
        fmt::format(
            "{} {} not completed an anti-entropy round since the last start or membership change",
            Listed(unproven), unproven.size() == 1 ? "has" : "have"),
        {"this is normal shortly after either; '{}' shows the progress, and '{}' runs a repair "
         "now",
         Command("eddyctl repair status"), Command("eddyctl repair --all --wait")});
  } else if (oldest && *oldest > kUnprovenSecondsWarning) {
    diagnosis->Warning(
        fmt::format("some replicas have not been verified in sync for {}", FormatSeconds(*oldest)),
        {"usually a replica is down; to list the partitions, run: {}",
         Command("eddyctl repair status --partitions")});
  }
  good = oldest ? fmt::format("all verified in sync{} {} ago",
                              HasRegions(diagnosis->nodes()) ? " within each region" : "",
                              FormatSeconds(*oldest))
                : "no replicas have been compared";
}

void ExamineNetwork(Diagnosis* diagnosis, std::string& good) {
  const std::vector<NodeFacts>& nodes = diagnosis->nodes();
  if (!std::ranges::all_of(nodes, [](const NodeFacts& node) { return node.view.ready(); })) {
    good = "the nodes that are ready reach each other";
  }
  // Nodes that the same others cannot reach share one finding.
  std::map<std::vector<std::string>, std::vector<const wire::MemberStatus*>> unreached;
  for (const NodeFacts& target : nodes) {
    const wire::MemberStatus& member = target.view.member;
    std::vector<std::string> observers;
    for (const NodeFacts& node : nodes) {
      if (!node.view.status || !target.view.ready()) continue;
      const auto& members = node.view.status->members;
      const auto seen = std::ranges::find(members, member.id, &wire::MemberStatus::id);
      if (seen == members.end() || seen->reachable) continue;
      if (member.region != node.view.member.region &&
          IsLinkCut(nodes, node.view.member.region, member.region)) {
        good = "nodes reach each other, except between the regions above";
      } else {
        observers.push_back(node.view.member.name);
      }
    }
    if (!observers.empty()) unreached[observers].push_back(&member);
  }
  for (const auto& [observers, targets] : unreached) {
    std::vector<std::string> names;
    for (const wire::MemberStatus* target : targets) names.push_back(target->name);
    diagnosis->Problem(fmt::format("{} cannot reach {}, which {} ready", Listed(observers),
                                   Listed(names), names.size() == 1 ? "is" : "are"),
                       {"check the network and the firewall between them: TCP and UDP on port {}",
                        targets.front()->doors.peer});
  }
  std::vector<std::string> by_tcp;
  uint64_t answers = 0;
  for (const NodeFacts& node : nodes) {
    const uint64_t own = CounterOf(node.view, "gossip_answers_by_connection").value_or(0);
    if (own > 0) by_tcp.push_back(node.view.member.name);
    answers += own;
  }
  if (answers == 0) return;
  diagnosis->Warning(fmt::format("{} got {} answers to probes by TCP only since {} started",
                                 Listed(by_tcp), answers, by_tcp.size() == 1 ? "it" : "they"),
                     "if this number grows, UDP is blocked on the peer port: open it, so that "
                     "failed nodes are detected sooner");
}

// What one node's reads, or writes, usually take another one, in microseconds, and those of the
// typical other node.
struct Wait {
  uint64_t time = 0;
  uint64_t others = 0;
};

// Nothing where `observer` says nothing of it, or finds it no slower than others.
std::optional<Wait> FindSlow(const NodeFacts& observer, const std::string& name,
                             const char* figure) {
  if (!observer.cluster || !observer.cluster->contains("members")) return std::nullopt;
  std::optional<uint64_t> own;
  const std::string region = ring::ShownRegionName(observer.view.member.region);
  std::vector<uint64_t> others;
  for (const Json& member : observer.cluster->at("members")) {
    const std::string other = member.value("name", "");
    const auto time = Figure(member, figure);
    if (!time) continue;
    if (other == name) {
      own = time;
    } else if (other != observer.view.member.name) {
      const bool is_near = member.value("region", region) == region;
      if (is_near && member.value("reachable", true)) others.push_back(*time);
    }
  }
  if (!own || others.empty()) return std::nullopt;
  // The median, because in a large cluster some node is always far quicker than most.
  std::ranges::sort(others);
  const uint64_t typical = others[(others.size() - 1) / 2];
  const bool slow = *own >= kSlowMicroseconds && *own >= kSlowTimes * typical;
  return slow ? std::optional(Wait{*own, typical}) : std::nullopt;
}

void ExamineSpeed(Diagnosis* diagnosis, std::string&) {
  struct Slow {
    std::vector<std::string> observers;
    std::map<std::string_view, Wait> waits;  // by what is waited for; the longest
  };
  // Whoever is slow finds others slow: what it says of them counts for nothing.
  std::set<std::string> sure;
  // Members of other regions are slow because they are far away.
  const auto region_of = [&](const std::string& name) {
    const auto name_of = [](const NodeFacts& node) { return node.view.member.name; };
    return std::ranges::find(diagnosis->nodes(), name, name_of)->view.member.region;
  };
  const auto look = [&](const std::string& name) {
    Slow slow;
    for (const NodeFacts& observer : diagnosis->nodes()) {
      const std::string& by = observer.view.member.name;
      if (by != name && sure.contains(by)) continue;
      if (observer.view.member.region != region_of(name)) continue;
      bool found = false;
      for (const auto& [figure, work] :
           {std::pair("read_us", "reads"), std::pair("write_us", "writes")}) {
        const auto wait = FindSlow(observer, name, figure);
        if (!wait) continue;
        found = true;
        Wait& most = slow.waits[work];
        most = {std::max(most.time, wait->time), std::max(most.others, wait->others)};
      }
      if (found) slow.observers.push_back(by);
    }
    return slow;
  };
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
    if (look(name).observers.size() > 1) sure.insert(name);
  }
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
    const Slow slow = look(name);
    if (slow.observers.empty() && node.view.status &&
        node.view.status->penalty == wire::Penalty::kSlow) {
      diagnosis->Warning(fmt::format("{} has recently been much slower than the other nodes", name),
                         {"check its disk and network; it leads databases and tables again when "
                          "its penalty ends, unless you run '{}'",
                          Command("eddyctl leader avoid {}", name)});
    }
    if (slow.observers.empty() || (!node.view.status && !node.view.member.reachable)) continue;
    std::vector<std::string> waits;
    for (const auto& [work, wait] : slow.waits) {
      waits.push_back(fmt::format("{:.1f} ms for its {} ({:.1f} ms for other nodes)",
                                  static_cast<double>(wait.time) / 1'000, work,
                                  static_cast<double>(wait.others) / 1'000));
    }
    const std::string& first = slow.observers.front();
    const bool one_way =
        slow.observers.size() == 1 && first != name && diagnosis->nodes().size() > 2;
    diagnosis->Warning(
        fmt::format("{} is slow: {} wait{} {}", name, Listed(slow.observers),
                    slow.observers.size() == 1 ? "s" : "", fmt::join(waits, " and ")),
        one_way ? Advice("no other node finds it slow: check the network between {} and {}", first,
                         name)
                : Advice("clients wait for it only when a quorum needs it; check its disk, load "
                         "and network, and if that does not help, move data to other nodes: {}",
                         Command("eddyctl cluster set-weight {} 50", name)));
  }
}

// One finding for each pair of machines, however many cores they have.
void ExamineTunnels(Diagnosis* diagnosis) {
  const auto machine = [](const std::string& name) { return std::string(ring::MachineOf(name)); };
  std::map<std::pair<std::string, std::string>, std::set<std::string>> links;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.process) continue;
    const std::string own = machine(node.view.member.name);
    for (const Json& tunnel : node.process->value("tunnels", Json::array())) {
      const std::string peer = machine(tunnel.value("peer", ""));
      links[std::minmax(own, peer)].insert(machine(tunnel.value("relay", "")));
    }
  }
  for (const auto& [ends, relays] : links) {
    diagnosis->Warning(
        fmt::format("the link between {} and {} is broken: they use a tunnel through {}",
                    ends.first, ends.second,
                    Listed(std::vector<std::string>(relays.begin(), relays.end()))),
        "check the network and the firewall between them: TCP and UDP on the peer ports; they "
        "return to the direct link once it has worked for 30 seconds");
  }
}

void ExamineCluster(Diagnosis* diagnosis, const std::optional<BucketRules>& rules) {
  if (ConcernsRegions(diagnosis->nodes())) {
    diagnosis->Subject("regions", "", [&](std::string& good) { ExamineRegions(diagnosis, good); });
  }
  if (rules) {
    diagnosis->Subject("buckets", "",
                       [&](std::string& good) { ExamineBuckets(diagnosis, *rules, good); });
  }
  diagnosis->Subject("network", "every node reaches every other", [&](std::string& good) {
    ExamineNetwork(diagnosis, good);
    ExamineTunnels(diagnosis);
  });
  diagnosis->Subject("speed", "no node is much slower than the others",
                     [&](std::string& good) { ExamineSpeed(diagnosis, good); });
  diagnosis->Subject("keys", "no hot keys",
                     [&](std::string& good) { ExamineKeys(diagnosis, good); });
  diagnosis->Subject("clusters", "no contact from a separately bootstrapped cluster",
                     [&](std::string& good) { ExamineClusters(diagnosis, good); });
  diagnosis->Subject("replicas", "", [&](std::string& good) { ExamineReplicas(diagnosis, good); });
  diagnosis->Subject("layout", "", [&](std::string& good) { ExamineLayout(diagnosis, good); });
}

}  // namespace

std::string_view WeightName(Weight weight) {
  switch (weight) {
    case Weight::kGood:
      return "good";
    case Weight::kWarning:
      return "warning";
    case Weight::kProblem:
      return "problem";
  }
  return "";
}

void TakeProcess(Json process, milliseconds asked, milliseconds answered, NodeFacts* node) {
  if (const auto wall = process.find("wall_ms");
      wall != process.end() && wall->is_number_integer()) {
    const milliseconds one_way = (answered - asked) / 2;
    node->clock = {milliseconds(wall->get<int64_t>()) - (asked + one_way),
                   one_way + milliseconds(1)};
  }
  node->process = std::move(process);
}

std::vector<Finding> Diagnose(const std::vector<NodeFacts>& nodes, std::string_view version,
                              const std::optional<BucketRules>& rules) {
  Diagnosis diagnosis(nodes);
  diagnosis.Subject("nodes", "", [&](std::string& good) {
    ExamineNodes(&diagnosis, good);
    ExamineCopiedDirectories(&diagnosis);
  });
  // Before a node has bootstrapped or joined a cluster, there is none to examine.
  if (nodes.size() != 1 || !IsLoneAndNotReady({nodes.front().view}))
    ExamineCluster(&diagnosis, rules);
  diagnosis.Subject("clocks", "", [&](std::string& good) { ExamineClocks(&diagnosis, good); });
  diagnosis.Subject("disk", "", [&](std::string& good) { ExamineDisks(&diagnosis, good); });
  diagnosis.Subject("files", "open-file limits are high enough",
                    [&](std::string& good) { ExamineFiles(&diagnosis, good); });
  diagnosis.Subject("versions", "not checked: no node reported its version",
                    [&](std::string& good) { ExamineVersions(&diagnosis, version, good); });
  diagnosis.Subject("configuration", "",
                    [&](std::string& good) { ExamineConfiguration(&diagnosis, good); });
  if (std::ranges::any_of(nodes, HasStandalonePort)) {
    diagnosis.Subject(
        "standalone",
        "database 0 of the standalone port is bucket redis:0, and has other keys than "
        "database 0 of the Redis port",
        [&](std::string&) { ExamineStandalonePorts(&diagnosis); });
  }
  diagnosis.Subject("access", "connections from other machines must authenticate",
                    [&](std::string& good) { ExamineAccess(&diagnosis, good); });
  return diagnosis.Take();
}

Json ToJson(const std::vector<Finding>& findings) {
  const auto count = [&](Weight weight) {
    return std::ranges::count(findings, weight, &Finding::weight);
  };
  Json rows = Json::array();
  for (const Finding& finding : findings) {
    rows.push_back({{"weight", WeightName(finding.weight)},
                    {"subject", finding.subject},
                    {"text", finding.text},
                    {"advice", finding.advice},
                    {"commands", finding.commands}});
  }
  return {{"problems", count(Weight::kProblem)},
          {"warnings", count(Weight::kWarning)},
          {"findings", std::move(rows)}};
}

}  // namespace eddy::insight
