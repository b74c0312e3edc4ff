#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "node/cluster/log_entries.h"
#include "server/admin/admin_calls.h"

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
      if (layouts.live().size() > 1 ? is_replica(layouts.oldest(), {i}, n.before())
                                    : node.BytesOfPartition(i) != uint64_t{0}) {
        return true;
      }
    }
  }
  return false;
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
  for (const ring::Member& member : newest.members()) {
    const ring::LayoutProgress progress = layouts->ProgressOf(member.id);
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
              {"missing_partitions", filling.missing},
              {"partition_bytes", partition_bytes},
              {"partitions_to_hand_over", report.partitions_to_hand_over},
              {"handed_over", node.handed_over()},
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
  Json live = Json::array();
  for (const ring::Layout& layout : layouts->live()) {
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
              {"reading", subject.node.layout().version()},
              {"layouts", std::move(live)}};
}

}  // namespace eddy::server
