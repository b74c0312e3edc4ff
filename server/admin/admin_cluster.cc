#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "node/cluster/log_entries.h"
#include "server/admin/admin_calls.h"
#include "server/admin/changes/loss_verifier.h"
#include "server/insight/transfers.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;
using ring::LayoutChange;

// What gossip says of a member.
std::string_view GossipName(const cluster::Cluster& cluster, NodeId member) {
  if (member == cluster.id()) return "alive";
  const gossip::Swim* swim = cluster.swim();
  const gossip::MemberState* found = swim == nullptr ? nullptr : swim->Find(member);
  if (found == nullptr) return "unknown";
  switch (found->liveness) {
    case gossip::Liveness::kAlive:
      return "alive";
    case gossip::Liveness::kSuspect:
      return "suspect";
    case gossip::Liveness::kDead:
      return "dead";
    case gossip::Liveness::kLeft:
      return "stopped";
  }
  return "unknown";
}

Json Microseconds(std::optional<Duration> time) {
  return time ? Json(time->count()) : Json(nullptr);
}

// A node also scans the partitions that it has never held, which moves no data.
bool MayHoldDataOfOthers(const ring::LayoutHistory& layouts, const node::Node& node) {
  // Sizes are up to a second old, and a node that leaves may be waiting with its latest records.
  const ring::Member* const member = layouts.newest().Find(node.id());
  if (member != nullptr && member->leaving) return true;
  const auto is_replica = [&](const ring::Layout& layout, ring::PartitionId partition, size_t n) {
    const ring::Member* const self = layout.Find(node.id());
    return self != nullptr &&
           std::ranges::count(layout.RegionOf(*self).PreferenceList(partition, n),
                              *layout.IndexOf(node.id())) > 0;
  };
  for (const node::ReplicaCount n : node.buckets().ReplicaCounts()) {
    if (n.spread() != 0 && layouts.has_regions()) return true;
    for (uint32_t i = 0; i < layouts.newest().partition_count(); ++i) {
      if (is_replica(layouts.newest(), {i}, n.now())) continue;
      if (node.BytesOfPartition(i) != uint64_t{0}) return true;
    }
  }
  return false;
}

// The layout versions that a member writes by, has copied for and reads by, in all partitions.
struct MemberProgress {
  uint64_t acked = 0;
  uint64_t synced = 0;
  uint64_t reading = 0;
};

MemberProgress ShownProgress(const ring::LayoutHistory& layouts,
                             const std::optional<node::NodeMoves>& moves, NodeId member) {
  const uint64_t newest = layouts.newest().version();
  const uint64_t reading = layouts.table().OldestServing();
  const uint64_t before = layouts.Find(reading)->Find(member) != nullptr ? reading : 0;
  const auto awaits_it = [&](const node::MovingPartition& each) {
    return each.copying.contains(member);
  };
  return {.acked = moves && moves->use_target.contains(member) ? newest : before,
          .synced = moves && std::ranges::none_of(moves->partitions, awaits_it) ? newest : before,
          .reading = reading};
}

Json NamesOfFull(const ring::Layout& layout, const node::Node& node) {
  Json names = Json::array();
  for (const ring::Member& member : layout.members()) {
    if (node.IsFull(member.id)) names.push_back(member.name);
  }
  return names;
}

// As insight::DescribeMoves reads it, with its sentences.
Json ShowMoves(const ring::Layout& newest, const node::Node& node,
               const std::optional<node::NodeMoves>& moves) {
  if (!moves) return nullptr;
  const auto names = [&](const std::set<NodeId>& ids) {
    Json named = Json::array();
    for (const NodeId id : ids) {
      if (const ring::Member* const member = newest.Find(id)) named.push_back(member->name);
    }
    return named;
  };
  Json shown = {{"switched", moves->switched}, {"partitions", Json::array()}};
  for (const node::MovingPartition& each : moves->partitions) {
    shown["partitions"].push_back({{"partition", each.partition},
                                   {"switched", each.has_switched},
                                   {"copying", names(each.copying)},
                                   {"absent", names(each.absent)}});
  }
  shown["full"] = NamesOfFull(newest, node);
  shown["summary"] = insight::DescribeMoves(shown);
  return shown;
}

// Why members that have given up all partitions are still there.
std::vector<std::string> DescribeEmptyLeavers(const ring::LayoutHistory& layouts,
                                              const node::Node& node) {
  std::vector<std::string> obstacles;
  for (const ring::Member& member : layouts.newest().members()) {
    const bool is_absent = member.id != node.id() && !node.Reachable(member.id);
    if (is_absent || (!member.leaving && node.IsFull(member.id))) obstacles.push_back(member.name);
  }
  std::vector<std::string> lines;
  for (const ring::Member& member : layouts.newest().members()) {
    if (!member.leaving || obstacles.empty() || layouts.live().size() > 1) continue;
    lines.push_back(
        fmt::format("{} has given up its partitions, and leaves when it has delivered its records "
                    "and hints, which may wait for {}.",
                    member.name, fmt::join(obstacles, ", ")));
  }
  return lines;
}

bool IsNewestLayoutCancellation(const cluster::Cluster& cluster) {
  const uint64_t newest = cluster.layouts()->newest().version();
  const cluster::Settings& settings = cluster.settings();
  if (settings.replicas_from() != 0 && settings.replicas_since() == newest) return true;
  return std::ranges::any_of(cluster.log().notes(), [&](const cluster::LayoutNote& note) {
    return note.version == newest &&
           std::ranges::count(note.changes, cluster::kCancellationEntry) > 0;
  });
}

void ShowAcceptedOrders(const cluster::Cluster& cluster, Json* answer) {
  Json& orders = (*answer)["orders"];
  Json failed = Json::array();
  for (const auto& [id, order] : cluster.book().orders()) {
    if (!order.failure.empty()) {
      failed.push_back(order.text + std::string(cluster::kOrderEnded) + order.failure);
    } else if (std::find(orders.begin(), orders.end(), order.text) == orders.end()) {
      orders.push_back(order.text);
    }
  }
  Json ended = Json::array();
  for (const cluster::LayoutNote& note : cluster.log().notes()) {
    for (const std::string& change : note.changes) {
      if (!change.contains(cluster::kOrderEnded)) continue;
      ended.push_back({{"at_ms", note.at.time_since_epoch().count()}, {"text", change}});
    }
  }
  (*answer)["failed_orders"] = std::move(failed);
  (*answer)["ended_orders"] = std::move(ended);
}

}  // namespace

AdminAnswer ShowCluster(const AdminSubject& subject, const Json& /*none*/) {
  const cluster::Cluster& cluster = subject.cluster;
  const node::Node& node = subject.node;
  const node::NodeReport report = node.Describe();
  Json answer = {{"member", false},         {"versions", Json::array()},
                 {"reading", nullptr},      {"members", Json::array()},
                 {"orders", Json::array()}, {"staged", Json::array()},
                 {"askers", Json::array()}, {"fills", report.fills},
                 {"filled", report.filled}, {"handed_over", node.handed_over()}};
  for (const ring::Member& asker : cluster.Askers()) {
    answer["askers"].push_back(asker.name);
    if (!asker.region.empty()) answer["asker_regions"][asker.name] = asker.region;
  }
  const ring::LayoutHistory* layouts = cluster.layouts();
  if (layouts == nullptr) return answer;
  const ring::Layout& newest = layouts->newest();
  answer["member"] = newest.Find(node.id()) != nullptr;
  answer["identity"] = IdToHex(newest.origin().high, newest.origin().low);
  answer["reading"] = node.layout().version();
  for (const ring::Layout& layout : layouts->live()) answer["versions"].push_back(layout.version());
  const auto replicas = ReplicasByMember(newest);
  const std::optional<node::NodeMoves> moves = node.Moves();
  answer["moves"] = ShowMoves(newest, node, moves);
  answer["leaving"] = DescribeEmptyLeavers(*layouts, node);
  for (const ring::Member& member : newest.members()) {
    const MemberProgress progress = ShownProgress(*layouts, moves, member.id);
    const auto held = replicas.find(member.id);
    const node::AnswerTimes times = node.AnswerTimesOf(subject.now, member.id);
    const auto gone_for = cluster.GoneFor(subject.now.monotonic, member.id).value_or(Duration());
    answer["members"].push_back(
        {{"name", member.name},
         {"id", member.id.ToHex()},
         {"zone", member.zone},
         {"region", ring::ShownRegionName(member.region)},
         {"weight", member.weight},
         {"leaving", member.leaving},
         {"replicas", held == replicas.end() ? 0 : held->second},
         {"reachable", member.id == node.id() || node.Reachable(member.id)},
         {"gossip", GossipName(cluster, member.id)},
         {"down_ms", static_cast<uint64_t>(gone_for / std::chrono::milliseconds(1))},
         {"clock_ahead_ms", cluster.ClockAhead(member.id).count()},
         {"read_us", Microseconds(times.read)},
         {"write_us", Microseconds(times.write)},
         {"slow", times.slow},
         {"acked", progress.acked},
         {"synced", progress.synced},
         {"reading", progress.reading}});
  }
  for (const LayoutChange& order : cluster.orders()) {
    answer["orders"].push_back(Describe(newest, order));
  }
  if (cluster.IsCancelling()) answer["orders"].push_back("the last change is cancelled");
  if (cluster.OwesLayout()) answer["orders"].push_back("the replication factor of buckets changes");
  if (answer["member"] == false) return answer;
  answer["waiting"] = cluster.waiting().Describe(newest);
  answer["cancelled"] = IsNewestLayoutCancellation(cluster);
  answer["can_cancel"] = cluster.PlanCancel().has_value();
  answer["full"] = NamesOfFull(newest, node);
  answer["verification"] = ShowVerification(cluster, node);
  ShowAcceptedOrders(cluster, &answer);
  for (const LayoutChange& change : cluster.StagedWith({})) {
    answer["staged"].push_back(Describe(newest, change));
  }
  return answer;
}

AdminAnswer ShowTransfers(const AdminSubject& subject, const Json& /*none*/) {
  const cluster::Cluster& cluster = subject.cluster;
  const node::Node& node = subject.node;
  const ring::LayoutHistory* layouts = cluster.layouts();
  if (layouts == nullptr) {
    return Fail(Code::kUnavailable, "this node is not a member of a cluster: ask one that is");
  }
  const node::NodeFilling filling = node.Filling();
  Json sources = Json::array();
  for (const node::FillSource& source : filling.sources) {
    const ring::Member* from = nullptr;
    for (const ring::Layout& layout : layouts->live()) {
      if (const ring::Member* found = layout.Find(source.from)) from = found;
    }
    sources.push_back({{"from", from == nullptr ? source.from.ToHex() : from->name},
                       {"comparisons", source.comparisons},
                       {"copied", source.copied},
                       {"checked", source.checked},
                       {"records", source.records},
                       {"bytes", source.bytes}});
  }
  Json elapsed_ms = nullptr;
  if (filling.since) {
    elapsed_ms = std::chrono::duration_cast<std::chrono::milliseconds>(subject.now.monotonic -
                                                                       *filling.since)
                     .count();
  }
  // Null for a partition that is not counted yet, and none while no data moves.
  Json partition_bytes = Json::array();
  for (uint32_t i = 0; layouts->live().size() > 1 && i < node.layout().partition_count(); ++i) {
    const std::optional<uint64_t> bytes = node.BytesOfPartition(i);
    partition_bytes.push_back(bytes ? Json(*bytes) : Json(nullptr));
  }
  const node::NodeReport report = node.Describe();
  return Json{{"layout", layouts->newest().version()},
              {"elapsed_ms", elapsed_ms},
              {"partitions", filling.partitions},
              {"copied", filling.copied},
              {"checked", filling.checked},
              {"sources", sources},
              {"moves", ShowMoves(layouts->newest(), node, node.Moves())},
              {"leaving", DescribeEmptyLeavers(*layouts, node)},
              {"missing_partitions", filling.missing},
              {"partition_bytes", partition_bytes},
              {"partitions_to_hand_over", report.partitions_to_hand_over},
              {"handed_over", node.handed_over()},
              {"full", NamesOfFull(layouts->newest(), node)},
              {"holds_data_of_others", MayHoldDataOfOthers(*layouts, node)},
              {"bytes_per_second", report.background_bytes_per_second},
              {"background_percent", node.background_percent()}};
}

AdminAnswer ShowRing(const AdminSubject& subject, const Json& arguments) {
  const ring::LayoutHistory* layouts = subject.cluster.layouts();
  if (layouts == nullptr) {
    return Fail(Code::kUnavailable, "this node is not a member of a cluster: ask one that is");
  }
  const uint32_t count = layouts->newest().partition_count();
  const auto replicas = NumberWithin(arguments, "replicas", 1, ring::kWalkMax);
  if (!replicas) return std::unexpected(replicas.error());
  const auto partition = NumberWithin(arguments, "partition", 0, count - 1);
  if (!partition) return std::unexpected(partition.error());
  const auto first = static_cast<uint32_t>(partition->value_or(0));
  const uint32_t end = partition->has_value() ? first + 1 : count;
  const ring::PartitionTable& table = layouts->table();
  uint64_t reading = subject.node.layout().version();
  if (partition->has_value()) reading = table.Of({first}).serving;
  Json serving = Json::array();
  std::set<uint64_t> in_use = {layouts->newest().version()};
  for (uint32_t i = first; i < end; ++i) {
    serving.push_back(table.Of({i}).serving);
    in_use.insert({table.Of({i}).serving, table.Of({i}).former});
  }
  Json live = Json::array();
  for (const ring::Layout& layout : layouts->live()) {
    if (!in_use.contains(layout.version())) continue;
    Json members = Json::array();
    for (const ring::Member& member : layout.members()) {
      members.push_back({{"name", member.name}, {"zone", member.zone}});
    }
    const ring::Member* const self = layout.Find(subject.node.id());
    const bool holds_data = self != nullptr && layout.RegionOf(*self).holds_data();
    const ring::Layout::Region& region =
        holds_data ? layout.RegionOf(*self) : layout.first_region();
    Json lists = Json::array();
    for (uint32_t i = first; i < end; ++i) {
      Json list = Json::array();
      for (const ring::MemberIndex index :
           region.PreferenceList(ring::PartitionId{i}, replicas->value_or(kShownReplicas))) {
        list.push_back(index.value);
      }
      lists.push_back(std::move(list));
    }
    live.push_back({{"version", layout.version()},
                    {"members", std::move(members)},
                    {"lists", std::move(lists)}});
  }
  return Json{{"partitions", count},
              {"first", first},
              {"reading", reading},
              {"reading_by_partition", std::move(serving)},
              {"layouts", std::move(live)}};
}

}  // namespace eddy::server
