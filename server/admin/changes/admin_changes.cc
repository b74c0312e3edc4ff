// Changes of the cluster: read from what eddyctl says, planned, staged, committed and ordered.
#include <algorithm>
#include <array>
#include <charconv>
#include <initializer_list>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "node/cluster/log_entries.h"
#include "ring/machine.h"
#include "server/admin/admin_calls.h"
#include "server/admin/changes/change_judge.h"
#include "server/admin/changes/loss_list.h"
#include "server/admin/changes/region_checks.h"
#include "server/admin/changes/replica_moves.h"
#include "server/config/cluster_buckets.h"
#include "server/insight/verdict/bucket_rules.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;
using ring::LayoutChange;
using Kind = LayoutChange::Kind;

constexpr std::array<std::pair<std::string_view, Kind>, 7> kKinds = {{
    {"join", Kind::kJoin},
    {"leave", Kind::kLeave},
    {"remove", Kind::kRemove},
    {"replace", Kind::kTakeOver},
    {"replace_lost", Kind::kReplace},
    {"weight", Kind::kWeight},
    {"zone", Kind::kZone},
}};

std::unexpected<Error> Bad(std::string text) {
  return Fail(Code::kInvalidArgument, std::move(text));
}

// A node that is no member, and wants to be one.
Result<ring::Member> FindAsker(const cluster::Cluster& cluster, const std::string& name) {
  const auto askers = cluster.Askers();
  const auto asker = std::ranges::find(askers, name, &ring::Member::name);
  if (asker != askers.end()) return *asker;
  // One that has asked another member is staged at all of them.
  for (LayoutChange& staged : cluster.StagedWith({})) {
    if (staged.kind == Kind::kJoin && staged.member.name == name) return std::move(staged.member);
  }
  const auto& members = cluster.layouts()->newest().members();
  if (std::ranges::find(members, name, &ring::Member::name) != members.end()) {
    return Bad(fmt::format(
        "{} is a member already: only a node that is waiting can join or replace another. To keep "
        "it in place of a lost node, remove that one with 'eddyctl cluster leave NODE --force'",
        name));
  }
  return Bad(
      fmt::format("no node named '{}' has asked to join: start it with seeds of this cluster, and "
                  "with auto_join = false (EDDY_AUTO_JOIN=false) if it is to wait for an operator",
                  name));
}

// "n1" names a whole machine, so its first core alone is written "n1.core1".
std::string MemberNamed(const std::string& name) {
  return name.ends_with(".core1") ? std::string(ring::MachineOf(name)) : name;
}

// What follows the machine's name in the names of its cores: "", ".core2" and so on.
std::set<std::string> CoreSuffixes(const std::vector<ring::Member>& members,
                                   std::string_view machine) {
  std::set<std::string> suffixes;
  for (const ring::Member& member : members) {
    if (ring::MachineOf(member.name) == machine)
      suffixes.insert(member.name.substr(machine.size()));
  }
  return suffixes;
}

std::vector<ring::Member> WaitingToJoin(const cluster::Cluster& cluster) {
  std::vector<ring::Member> waiting = cluster.Askers();
  for (LayoutChange& staged : cluster.StagedWith({})) {
    if (staged.kind == Kind::kJoin) waiting.push_back(std::move(staged.member));
  }
  return waiting;
}

// One change for each core of the machine that `change` names. A change that names a core or is
// malformed is returned as it is.
std::vector<Json> ChangesOfCores(const cluster::Cluster& cluster, const Json& change) {
  const auto text = [&](const char* name) {
    return change.contains(name) && change[name].is_string() ? change[name].get<std::string>() : "";
  };
  const std::string kind = text("kind");
  const std::string machine = text("node");
  const std::string successor = text("by");
  std::vector<ring::Member> members =
      kind == "join" ? WaitingToJoin(cluster) : cluster.layouts()->newest().members();
  // A new weight cancels a leave, which is not meant for a core that leaves by itself.
  const auto stays = [&](const ring::Member& member) {
    return ring::MachineOf(member.name) == machine && !member.leaving;
  };
  if ((kind == "weight" || kind == "replace") && std::ranges::any_of(members, stays)) {
    std::erase_if(members, [](const ring::Member& member) { return member.leaving; });
  }
  const std::set<std::string> cores = CoreSuffixes(members, machine);
  const bool replaces = kind == "replace" || kind == "replace_lost";
  std::set<std::string> new_cores;
  if (replaces) new_cores = CoreSuffixes(WaitingToJoin(cluster), successor);
  if (cores.empty() || (replaces && new_cores.empty())) return {change};
  std::vector<Json> changes;
  for (const std::string& core : cores) {
    Json& each = changes.emplace_back(change);
    each["node"] = machine + core;
    if (!replaces) continue;
    each["by"] = successor + core;
    if (new_cores.erase(core) == 0) each["kind"] = kind == "replace" ? "leave" : "remove";
  }
  for (const std::string& core : new_cores)
    changes.push_back({{"kind", "join"}, {"node", successor + core}});
  return changes;
}

Result<LayoutChange> ReadChange(const cluster::Cluster& cluster, const Json& json) {
  if (!json.is_object()) return Bad("a change must be an object");
  if (Status ok = CheckAdminNames(json, {"kind", "node", "by", "weight", "zone"}); !ok) {
    return std::unexpected(ok.error());
  }
  const auto text = [&](const char* name) {
    const auto found = json.find(name);
    return found != json.end() && found->is_string() ? found->get<std::string>() : std::string();
  };
  LayoutChange change;
  const auto kind =
      std::ranges::find(kKinds, text("kind"), &std::pair<std::string_view, Kind>::first);
  if (kind == kKinds.end())
    return Bad("kind must be join, leave, remove, replace, replace_lost, weight or zone");
  change.kind = kind->second;
  const std::string name = MemberNamed(text("node"));
  if (change.kind == Kind::kJoin) {
    auto asker = FindAsker(cluster, name);
    if (!asker) return std::unexpected(asker.error());
    change.id = asker->id;
    change.member = *std::move(asker);
    return change;
  }
  const auto& members = cluster.layouts()->newest().members();
  const auto member = std::ranges::find(members, name, &ring::Member::name);
  if (member == members.end()) {
    std::vector<std::string> known;
    for (const ring::Member& each : members) known.push_back(each.name);
    std::ranges::sort(known, NaturalLess);
    return Bad(fmt::format("no member is named '{}': there are {}", name, fmt::join(known, ", ")));
  }
  change.id = member->id;
  if (change.kind == Kind::kTakeOver || change.kind == Kind::kReplace) {
    auto asker = FindAsker(cluster, MemberNamed(text("by")));
    if (!asker) return std::unexpected(asker.error());
    change.member = *std::move(asker);
  }
  if (change.kind == Kind::kWeight) {
    const auto weight = json.find("weight");
    if (weight == json.end() || !weight->is_number_unsigned() || weight->get<uint64_t>() == 0 ||
        weight->get<uint64_t>() > ring::kMemberWeightMax) {
      return Bad(fmt::format(
          "weight must be an integer within 1 to {}: to move all data off a node, decommission it",
          ring::kMemberWeightMax));
    }
    change.member.weight = weight->get<uint32_t>();
  }
  if (change.kind == Kind::kZone) change.member.zone = text("zone");
  return change;
}

// The changes for all nodes of a region: `kind` is join, leave, remove, or rename with `to`.
Result<std::vector<LayoutChange>> ReadRegionChange(const cluster::Cluster& cluster,
                                                   const Json& json) {
  if (Status ok = CheckAdminNames(json, {"kind", "region", "to"}); !ok) {
    return std::unexpected(ok.error());
  }
  const std::string kind = json.value("kind", "");
  const std::string region = json.value("region", "");
  const ring::Layout& newest = cluster.layouts()->newest();
  if (kind == "join") return JoinsOfRegion(newest, cluster.Askers(), region);
  if (kind == "rename") return RenameOfRegion(newest, region, json.value("to", ""));
  if (kind != "leave" && kind != "remove") {
    return Bad("the kind of a region's change must be join, leave, remove or rename");
  }
  return DeparturesOfRegion(newest, region, kind == "leave" ? Kind::kLeave : Kind::kRemove);
}

// Those of the argument `changes`.
Result<std::vector<LayoutChange>> ReadChanges(const cluster::Cluster& cluster,
                                              const Json& arguments) {
  if (Status ok = CheckIsMember(cluster); !ok) return std::unexpected(ok.error());
  const auto list = arguments.find("changes");
  if (list == arguments.end() || !list->is_array() || list->empty() ||
      list->size() > ring::kLayoutChangesMax) {
    return Bad(fmt::format("changes must be a list of 1 to {} changes", ring::kLayoutChangesMax));
  }
  std::vector<LayoutChange> changes;
  for (const Json& json : *list) {
    if (json.is_object() && json.contains("region")) {
      const auto of_region = ReadRegionChange(cluster, json);
      if (!of_region) return std::unexpected(of_region.error());
      changes.insert(changes.end(), of_region->begin(), of_region->end());
      continue;
    }
    for (const Json& of_core : ChangesOfCores(cluster, json)) {
      auto change = ReadChange(cluster, of_core);
      if (!change) return std::unexpected(change.error());
      // The list may name a machine and its cores too.
      if (std::ranges::find(changes, *change) == changes.end())
        changes.push_back(*std::move(change));
    }
    if (changes.size() > ring::kLayoutChangesMax) {
      return Bad(fmt::format("these nodes have more than {} cores: change fewer at once",
                             ring::kLayoutChangesMax));
    }
  }
  return changes;
}

std::optional<Digest> ReadDigest(std::string_view hex) {
  if (hex.size() != 32) return std::nullopt;
  Digest digest;
  for (uint64_t* half : {&digest.high, &digest.low}) {
    const std::string_view digits = hex.substr(half == &digest.high ? 0 : 16, 16);
    const auto read = std::from_chars(digits.data(), digits.data() + 16, *half, 16);
    if (read.ec != std::errc() || read.ptr != digits.data() + 16) return std::nullopt;
  }
  return digest;
}

// What an order breaks or waits for that no plan shows.
void WarnOfWhoGoes(const AdminSubject& subject, const LayoutChange& change,
                   std::vector<std::string>* warnings) {
  const bool in_order = change.kind == Kind::kLeave || change.kind == Kind::kTakeOver;
  const ring::Member* goes = subject.cluster.layouts()->newest().Find(change.id);
  if (goes == nullptr) return;
  if (change.is_forced() && subject.node.Reachable(goes->id)) {
    warnings->push_back(fmt::format(
        "{} still answers, so check the name. It first hands over the data that only it "
        "holds, and is removed without that only if it stops.",
        goes->name));
  } else if (change.is_forced()) {
    warnings->push_back(
        fmt::format("{} hands nothing over: data that only it holds is lost. If it can run again, "
                    "start it and make an unforced change instead.",
                    goes->name));
  } else if (in_order && goes->id != subject.node.id() && !subject.node.Reachable(goes->id)) {
    warnings->push_back(
        fmt::format("{} cannot be reached, and the change ends only when it has handed over its "
                    "data: start it again, or use eddyctl with --force if it is permanently lost.",
                    goes->name));
  }
}

// Each of them lies in one partition, so the average size of a partition says nothing about it.
Json MovesOfDatabases(const ring::Layout& before, const ring::Layout& after,
                      const node::BucketTable& buckets) {
  Json databases = Json::array();
  for (const std::string& name : DistinctBuckets(buckets)) {
    const auto only = insight::OnlyPartitionOf(before, name);
    if (!only) continue;
    const node::BucketProperties& bucket = buckets.Find(name);
    size_t replicas = 0;
    for (const ring::Layout::Region& region : before.regions()) {
      replicas += region.PreferenceList(*only, ReplicasIn(before, region, bucket)).size();
    }
    databases.push_back({{"name", name},
                         {"replicas", replicas},
                         {"moves", MovesOf(before, bucket, after, bucket, only)}});
  }
  return databases;
}

// The n of each bucket that gets other replicas. When one of three members leaves, only those with
// fewer than three do.
std::set<uint8_t> MovingReplicaCounts(const ring::Layout& before, const ring::Layout& after,
                                      const node::BucketTable& buckets) {
  std::set<std::pair<node::ReplicaCount, std::optional<ring::PartitionId>>> compared;
  std::set<uint8_t> counts;
  for (const std::string& name : DistinctBuckets(buckets)) {
    const node::BucketProperties& bucket = buckets.Find(name);
    const auto only = insight::OnlyPartitionOf(before, name);
    if (!compared.emplace(bucket.replicas(), only).second) continue;
    if (!MovesOf(before, bucket, after, bucket, only).empty()) counts.insert(bucket.n);
  }
  return counts;
}

// The node's own orders and these, as they would be judged together.
std::vector<LayoutChange> WithOrders(const cluster::Cluster& cluster,
                                     const std::vector<LayoutChange>& changes) {
  std::vector<LayoutChange> all = cluster.orders();
  std::erase_if(all, [&](const LayoutChange& order) {
    return std::ranges::count(changes, order.id, &LayoutChange::id) > 0;
  });
  all.insert(all.end(), changes.begin(), changes.end());
  return all;
}

// Adds what the changes would do with the members that are up now.
void AddJudgement(const AdminSubject& subject, const std::vector<LayoutChange>& changes,
                  Json* plan) {
  const ring::Layout& newest = subject.cluster.layouts()->newest();
  const std::vector<LayoutChange> all = WithOrders(subject.cluster, changes);
  const ChangeJudge judge(subject.cluster, subject.node, all);
  if (!judge.HasMajority()) (*plan)["lacks_majority"] = true;
  AddVerdict(judge.VerdictOf(all), plan);
  (*plan)["waiting"] = judge.Judge(all).waiting;
  const LossList list = LossList::Of(subject.cluster.settings());
  if (!list.removed.empty() && std::ranges::any_of(all, &LayoutChange::is_forced)) {
    (*plan)["warnings"].push_back(fmt::format(
        "The replicas have not been verified since {} was removed, so the two removals count "
        "together for a loss. If the node can return, start it and run 'eddyctl cluster wait' "
        "first.",
        list.removed.begin()->first.name));
  }
  for (const std::string& earlier : subject.cluster.waiting().Describe(newest)) {
    (*plan)["warnings"].push_back(
        fmt::format("An earlier change will be made too, unless you cancel it ({}).", earlier));
  }
}

AdminAnswer PlanOf(const AdminSubject& subject, const std::vector<LayoutChange>& changes) {
  const auto plan = subject.cluster.PlanOf(changes);
  if (!plan) return std::unexpected(plan.error());
  const ring::Layout& before = subject.cluster.layouts()->newest();
  const ring::Layout& after = plan->layout;
  if (Status ok = CheckRegionsOfLayout(before, after, subject.node.buckets()); !ok) {
    return std::unexpected(ok.error());
  }
  const auto held = ReplicasByMember(before);
  const auto holds = ReplicasByMember(after);
  // By name and id: one that is lost may have a successor of its name.
  std::map<std::pair<std::string, NodeId>, std::pair<const ring::Member*, const ring::Member*>>
      members;
  for (const ring::Member& member : before.members()) {
    members[{member.name, member.id}].first = &member;
  }
  for (const ring::Member& member : after.members()) {
    members[{member.name, member.id}].second = &member;
  }
  const auto count = [](const std::map<NodeId, uint64_t>& replicas, const ring::Member* member) {
    const auto found = member == nullptr ? replicas.end() : replicas.find(member->id);
    return found == replicas.end() ? uint64_t{0} : found->second;
  };
  Json rows = Json::array();
  for (const auto& [key, known] : members) {
    const ring::Member& member = known.second != nullptr ? *known.second : *known.first;
    rows.push_back({{"name", key.first},
                    {"zone", member.zone},
                    {"weight", member.weight},
                    {"replicas_before", count(held, known.first)},
                    {"replicas_after", count(holds, known.second)},
                    {"change", known.first == nullptr    ? "joins"
                               : known.second == nullptr ? "removed"
                               : member.leaving          ? "leaves"
                                                         : ""}});
    if (before.has_regions() || after.has_regions()) {
      rows.back()["region"] = ring::ShownRegionName(member.region);
    }
  }
  std::vector<std::string> warnings = plan->warnings;
  for (const LayoutChange& change : changes) {
    const ring::Member* const member = before.Find(change.id);
    const bool region_stays = member != nullptr && after.FindRegion(member->region) != nullptr;
    if (region_stays) WarnOfWhoGoes(subject, change, &warnings);
  }
  WarnOfRegions(before, after, subject.node.buckets(), &warnings);
  Json described = Json::array();
  for (const LayoutChange& change : changes) described.push_back(Describe(before, change));
  node::BucketProperties usual{.n = kShownReplicas};
  if (auto move = SayMoveOfFirstRegion(before, after, subject.node.buckets()); !move.empty()) {
    warnings.push_back(std::move(move));
    // The other regions have the eventually consistent data already.
    usual.consistency = node::Consistency::kLinearizable;
  }
  Json answer = {
      {"version", after.version()},
      {"partitions", after.partition_count()},
      {"changes", described},
      {"members", rows},
      {"moves", MovesOf(before, usual, after, usual)},
      {"bytes_per_second", subject.node.Describe().background_bytes_per_second},
      {"warnings", warnings},
      {"digest", fmt::format("{:016x}{:016x}", after.digest().high, after.digest().low)}};
  answer["databases"] = MovesOfDatabases(before, after, subject.node.buckets());
  answer["moving_n"] = MovingReplicaCounts(before, after, subject.node.buckets());
  answer["free_bytes_of_new_nodes"] = subject.cluster.FreeBytesOfAskers();
  AddJudgement(subject, changes, &answer);
  if (const auto names = BucketsToRename(before, after, subject.node.buckets()); !names.empty()) {
    answer["buckets_to_rename"] = names.size();
  }
  return answer;
}

// What buckets need of the regions, which the cluster does not know.
Status CheckRegionsAfter(const AdminSubject& subject, const std::vector<LayoutChange>& changes) {
  const auto plan = subject.cluster.PlanOf(changes);
  // Whatever else is wrong with them, the cluster says when they are ordered.
  if (!plan) return {};
  const ring::Layout& before = subject.cluster.layouts()->newest();
  if (!BucketsToRename(before, plan->layout, subject.node.buckets()).empty()) {
    return Bad(
        "nothing was changed: buckets name this region; 'eddyctl region rename' of version "
        "0.3 or later renames it in them too");
  }
  return CheckRegionsOfLayout(before, plan->layout, subject.node.buckets());
}

// Forcing out a node that answers is mostly a wrong name. Such an order waits for the member that
// is down, so the corrected command would set it off.
Status CheckOrder(const AdminSubject& subject, const std::vector<LayoutChange>& changes) {
  const ring::Layout& newest = subject.cluster.layouts()->newest();
  const bool removes_lost = std::ranges::any_of(changes, [&](const LayoutChange& change) {
    return change.is_forced() && !subject.node.Reachable(change.id);
  });
  for (const std::string& line : subject.cluster.waiting().Describe(newest)) {
    const auto is_mistaken = [&](const ring::Member& member) {
      const LayoutChange removal{.kind = Kind::kRemove, .id = member.id, .member = {}};
      return subject.node.Reachable(member.id) && !member.leaving &&
             line.starts_with(Describe(newest, removal) + ":");
    };
    if (!removes_lost || std::ranges::none_of(newest.members(), is_mistaken)) continue;
    return Fail(Code::kConflict,
                fmt::format("nothing was changed: this would also start the forced removal of a "
                            "node that still answers ({}). Withdraw that with 'eddyctl cluster "
                            "cancel', and repeat this command",
                            line));
  }
  return CheckRegionsAfter(subject, changes);
}

// Names the waiting orders that a command has ended.
void AddEndedOrders(const cluster::LayoutLog& log, const cluster::LayoutLog& before, Json* answer) {
  for (const cluster::LayoutNote& note : log.notes()) {
    for (const std::string& change : note.changes) {
      if (change.contains(cluster::kOrderEnded) && !before.notes().contains(note))
        (*answer)["ended"].push_back(change);
    }
  }
}

Json AnswerToOrder(const AdminSubject& subject, const std::vector<LayoutChange>& changes,
                   const cluster::LayoutLog& before) {
  const ring::Layout& newest = subject.cluster.layouts()->newest();
  const std::vector<LayoutChange>& orders = subject.cluster.orders();
  auto waiting = ChangeJudge(subject.cluster, subject.node, orders).Judge(orders).waiting;
  // Earlier orders may go on waiting while these begin.
  std::erase_if(waiting, [&](const std::string& line) {
    return std::ranges::none_of(changes, [&](const LayoutChange& change) {
      return line.starts_with(Describe(newest, change) + ":");
    });
  });
  Json answer = {{"ordered", changes.size()}};
  if (!waiting.empty()) answer["waiting"] = waiting;
  AddEndedOrders(subject.cluster.log(), before, &answer);
  return answer;
}

// A removal without a vote takes effect at once, so it cannot wait for anything.
Status CheckForcedLayout(const AdminSubject& subject, const ChangeJudge& judge,
                         const std::vector<LayoutChange>& changes) {
  const ring::LayoutHistory& layouts = *subject.cluster.layouts();
  std::vector<std::string> answering;
  for (const ring::Member& member : layouts.newest().members()) {
    const bool goes = std::ranges::count(changes, member.id, &LayoutChange::id) > 0;
    if (goes && judge.Answers(member.id)) answering.push_back(member.name);
  }
  if (!answering.empty() && (!judge.HasMajority() || judge.LosesData(changes))) {
    return Fail(
        Code::kConflict,
        fmt::format("nothing was changed: this node still reaches {}, so this could lose data and "
                    "split the "
                    "cluster. Check the names with 'eddyctl members'; --insist removes them anyway",
                    Listed(answering)));
  }
  return {};
}

}  // namespace

Status CheckIsMember(const cluster::Cluster& cluster) {
  if (cluster.layouts() != nullptr && cluster.layouts()->newest().Find(cluster.id()) != nullptr)
    return {};
  return Fail(Code::kUnavailable, "this node is not a member of a cluster: ask one that is");
}

cluster::Orderer OrdererOf(const AdminSubject& subject, const Json& arguments) {
  const auto by = arguments.find("by");
  const bool is_said = by != arguments.end() && by->is_string() && !by->get<std::string>().empty();
  const ring::Member* const self = subject.cluster.layouts()->newest().Find(subject.cluster.id());
  return {.by = fmt::format("{}, through {}", is_said ? by->get<std::string>() : "somebody",
                            self->name),
          .at = subject.now.wall};
}

void AddVerdict(const std::optional<insight::Health>& health, Json* plan) {
  if (!health) return;
  (*plan)["verdict"] = insight::VerdictName(health->verdict);
  (*plan)["headline"] = health->headline;
}

std::map<NodeId, uint64_t> ReplicasByMember(const ring::Layout& layout) {
  std::map<NodeId, uint64_t> replicas;
  for (const ring::Layout::Region& region : layout.regions()) {
    for (uint32_t i = 0; i < layout.partition_count(); ++i) {
      for (const ring::MemberIndex index : region.PreferenceList({i}, kShownReplicas)) {
        ++replicas[layout.member(index).id];
      }
    }
  }
  return replicas;
}

AdminAnswer PlanCluster(const AdminSubject& subject, const Json& arguments) {
  const bool is_staged = arguments.value("staged", Json(false)) == true;
  if (!arguments.contains("changes")) {
    if (Status ok = CheckIsMember(subject.cluster); !ok) return std::unexpected(ok.error());
    return PlanOf(subject, subject.cluster.StagedWith({}));
  }
  const auto changes = ReadChanges(subject.cluster, arguments);
  if (!changes) return std::unexpected(changes.error());
  const std::vector<LayoutChange> staged = subject.cluster.StagedWith(*changes);
  AdminAnswer plan = PlanOf(subject, is_staged ? staged : *changes);
  for (const LayoutChange& other : staged) {
    if (!plan || std::ranges::count(*changes, other) > 0) continue;
    const std::string text = Describe(subject.cluster.layouts()->newest(), other);
    (*plan)["warnings"].push_back(
        is_staged
            ? fmt::format("This plan includes the staged change '{}', which --yes would leave out.",
                          text)
            : fmt::format(
                  "The change '{}' is not part of this one, and stays staged for the next commit.",
                  text));
  }
  return plan;
}

AdminAnswer StageCluster(const AdminSubject& subject, const Json& arguments) {
  const auto changes = ReadChanges(subject.cluster, arguments);
  if (!changes) return std::unexpected(changes.error());
  if (Status ok = CheckRegionsAfter(subject, subject.cluster.StagedWith(*changes)); !ok)
    return std::unexpected(ok.error());
  if (Status ok = subject.cluster.Stage(subject.now, *changes); !ok)
    return std::unexpected(ok.error());
  return PlanOf(subject, subject.cluster.StagedWith({}));
}

AdminAnswer CommitCluster(const AdminSubject& subject, const Json& arguments) {
  if (Status ok = CheckIsMember(subject.cluster); !ok) return std::unexpected(ok.error());
  const auto found = arguments.find("digest");
  const auto plan = found != arguments.end() && found->is_string()
                        ? ReadDigest(found->get<std::string>())
                        : std::nullopt;
  if (!plan) return Bad("digest must be that of the plan to be committed, 32 hexadecimal digits");
  const std::vector<LayoutChange> staged = subject.cluster.StagedWith({});
  if (Status ok = CheckOrder(subject, staged); !ok) return std::unexpected(ok.error());
  const cluster::LayoutLog before = subject.cluster.log();
  if (Status ok = subject.cluster.Commit(subject.now, *plan, OrdererOf(subject, arguments)); !ok)
    return std::unexpected(ok.error());
  return AnswerToOrder(subject, staged, before);
}

AdminAnswer ClearCluster(const AdminSubject& subject, const Json& /*none*/) {
  if (Status ok = CheckIsMember(subject.cluster); !ok) return std::unexpected(ok.error());
  const size_t staged = subject.cluster.StagedWith({}).size();
  Json answer = {{"cleared", staged}};
  for (const auto& [id, order] : subject.cluster.book().orders()) {
    if (!order.failure.empty()) answer["dismissed"].push_back(order.text);
  }
  if (Status ok = subject.cluster.ClearStage(subject.now); !ok) return std::unexpected(ok.error());
  const auto waiting = subject.cluster.waiting().Describe(subject.cluster.layouts()->newest());
  if (!waiting.empty()) answer["waiting"] = waiting;
  return answer;
}

AdminAnswer ForceCluster(const AdminSubject& subject, const Json& arguments) {
  const auto changes = ReadChanges(subject.cluster, arguments);
  if (!changes) return std::unexpected(changes.error());
  if (Status ok = CheckRegionsAfter(subject, *changes); !ok) return std::unexpected(ok.error());
  const auto removes_other = [&](const LayoutChange& change) {
    return change.kind == Kind::kRemove && change.id != subject.cluster.id();
  };
  if (arguments.value("insist", Json()) != true && std::ranges::all_of(*changes, removes_other)) {
    const ChangeJudge judge(subject.cluster, subject.node);
    if (Status ok = CheckForcedLayout(subject, judge, *changes); !ok)
      return std::unexpected(ok.error());
    // A vote has the same result, and cannot split the cluster.
    if (judge.HasMajority()) {
      AdminAnswer ordered = OrderCluster(subject, arguments);
      if (ordered) (*ordered)["layout"] = subject.cluster.layouts()->newest().version() + 1;
      return ordered;
    }
  }
  const cluster::LayoutLog before = subject.cluster.log();
  if (Status ok = subject.cluster.Force(subject.now, *changes, OrdererOf(subject, arguments)); !ok)
    return std::unexpected(ok.error());
  Json answer = {{"layout", subject.cluster.layouts()->newest().version()}};
  AddEndedOrders(subject.cluster.log(), before, &answer);
  return answer;
}

AdminAnswer ShowLayoutLog(const AdminSubject& subject, const Json& /*none*/) {
  Json made = Json::array();
  // A new node asks several members to let it join, and each of them notes that.
  std::set<std::vector<std::string>> joins;
  for (const cluster::LayoutNote& note : subject.cluster.log().notes()) {
    if (!note.by.contains(cluster::kAskedItself)) {
      joins.clear();
    } else if (!joins.insert(note.changes).second) {
      continue;
    }
    made.push_back({{"version", note.version},
                    {"at_ms", note.at.time_since_epoch().count()},
                    {"by", note.by},
                    {"changes", note.changes}});
  }
  return Json{{"made", std::move(made)}};
}

AdminAnswer HoldUpgrade(const AdminSubject& subject, const Json& arguments) {
  Status ok = CheckIsMember(subject.cluster);
  if (ok) ok = subject.cluster.HoldUpgrade(subject.now, OrdererOf(subject, arguments));
  if (!ok) return std::unexpected(ok.error());
  return Json{{"format", subject.cluster.common_format()}};
}

AdminAnswer FinishUpgrade(const AdminSubject& subject, const Json& arguments) {
  Status ok = CheckIsMember(subject.cluster);
  if (ok) {
    ok = arguments.value("plan", Json(false)) != false
             ? subject.cluster.MayFinishUpgrade()
             : subject.cluster.FinishUpgrade(subject.now, OrdererOf(subject, arguments));
  }
  if (!ok) return std::unexpected(ok.error());
  return Json{{"format", subject.cluster.common_format()}};
}

AdminAnswer FoundCluster(const AdminSubject& subject, const Json& /*none*/) {
  if (Status ok = subject.cluster.Found(subject.now); !ok) return std::unexpected(ok.error());
  Json members = Json::array();
  for (const ring::Member& member : subject.cluster.layouts()->newest().members()) {
    members.push_back(member.name);
  }
  return Json{{"members", std::move(members)}};
}

AdminAnswer OrderCluster(const AdminSubject& subject, const Json& arguments) {
  const auto changes = ReadChanges(subject.cluster, arguments);
  if (!changes) return std::unexpected(changes.error());
  if (Status ok = CheckOrder(subject, *changes); !ok) return std::unexpected(ok.error());
  const cluster::LayoutLog before = subject.cluster.log();
  if (Status ok = subject.cluster.Order(*changes, OrdererOf(subject, arguments)); !ok)
    return std::unexpected(ok.error());
  return AnswerToOrder(subject, *changes, before);
}

}  // namespace eddy::server
