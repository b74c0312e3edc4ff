#include "server/insight/cluster_view.h"

#include <string>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "server/insight/settings/leaders.h"
#include "server/insight/verdict/liveness.h"
#include "server/insight/verdict/regions.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

Json DoorsObject(const ring::Doors& doors) {
  Json object = {{"host", doors.host},
                 {"native", doors.native},
                 {"peer", doors.peer},
                 {"resp", doors.resp},
                 {"http", doors.http}};
  if (doors.standalone != 0) object["standalone"] = doors.standalone;
  if (doors.shard != 0) object["shard"] = doors.shard;
  return object;
}

Json NodeObject(const NodeView& view) {
  Json object = {
      {"name", view.member.name},     {"id", view.member.id.ToHex()},
      {"zone", view.member.zone},     {"region", ring::ShownRegionName(view.member.region)},
      {"weight", view.member.weight}, {"doors", DoorsObject(view.member.doors)},
      {"state", StateOf(view)},       {"standing", StandingName(view.member.standing)}};
  if (!view.status) {
    object["error"] = {{"code", CodeName(view.status.error().code)},
                       {"text", view.status.error().text}};
    return object;
  }
  const wire::NodeStatus& status = *view.status;
  object["ready"] = status.ready;
  if (!view.ready()) object["reason"] = status.reason;
  object["store_failed"] = status.store_failed;
  object["penalty"] = PenaltyName(status.penalty);
  object["leads"] = status.leads;
  object["software"] = status.software;
  object["uptime_seconds"] = status.uptime_seconds;
  object["clock_error_ms"] = status.clock_error_ms;
  object["layout_version"] = status.layout_version;
  object["partitions_owned"] = status.partitions_owned;
  object["keys_estimate"] = status.keys_estimate;
  object["data_bytes"] = status.data_bytes;
  object["operations_in_flight"] = status.operations_in_flight;
  object["equal_seconds_ago"] = status.equal_seconds_ago ? Json(*status.equal_seconds_ago) : Json();
  Json counters = Json::object();
  for (const wire::Counter& counter : status.counters) counters[counter.name] = counter.value;
  object["counters"] = std::move(counters);
  return object;
}

Json ToleranceObject(const Tolerance& tolerance) {
  return {{"nodes", tolerance.nodes}, {"zones", tolerance.zones}};
}

Json SafetyObject(const ClusterView& view, const Safety& safety) {
  Json hints = Json::array();
  for (const HintsAt& at : view.hints) {
    if (at.owners.empty()) continue;
    hints.push_back({{"at", at.node}, {"for", at.owners}});
    if (!at.dropped_for.empty()) hints.back()["dropped_for"] = at.dropped_for;
  }
  Json object = {
      {"serving", ToleranceObject(safety.serving)},
      {"nothing_lost", ToleranceObject(safety.kept)},
      {"nothing_proven_lost", ToleranceObject(safety.kept_proven)},
      {"zones", safety.zones},
      {"equal_seconds_ago", safety.equal_seconds_ago ? Json(*safety.equal_seconds_ago) : Json()},
      {"unproven", safety.unproven},
      {"hints", std::move(hints)}};
  if (view.hints_refused) object["hints_refused"] = true;
  return object;
}

}  // namespace

std::vector<wire::MemberStatus> CurrentMembers(const wire::NodeStatus& status) {
  std::vector<wire::MemberStatus> members;
  for (const wire::MemberStatus& member : status.members) {
    if (member.standing != wire::Standing::kRemoved) members.push_back(member);
  }
  return members;
}

std::string_view StandingName(wire::Standing standing) {
  switch (standing) {
    case wire::Standing::kMember:
      return "";
    case wire::Standing::kJoining:
      return "joining";
    case wire::Standing::kLeaving:
      return "leaving";
    case wire::Standing::kRemoved:
      return "removed";
  }
  return "";
}

HintsAt ReadHints(const std::string& node, const Json& process) {
  HintsAt at{.node = node, .owners = {}};
  for (const Json& owner : process.value("hints_for", Json::array())) {
    if (owner.is_string()) at.owners.push_back(owner.get<std::string>());
  }
  for (const Json& owner : process.value("hints_dropped_for", Json::array())) {
    if (owner.is_string()) at.dropped_for.push_back(owner.get<std::string>());
  }
  return at;
}

std::set<std::string> ReleasesIn(const std::vector<NodeView>& members) {
  std::set<std::string> releases;
  for (const NodeView& view : members) {
    if (view.status) releases.insert(ReleaseOf(view));
  }
  return releases;
}

std::string StateOf(const NodeView& view) {
  if (!view.status) return "unreachable";
  const std::string_view standing = StandingName(view.member.standing);
  return fmt::format("{}{}{}", view.ready() ? "ready" : "not ready", standing.empty() ? "" : ", ",
                     standing);
}

Json ToJson(const ClusterView& view, const ClusterVerdict& verdict) {
  const Health& health = verdict.health;
  Json nodes = Json::array();
  for (const NodeView& member : view.members) {
    nodes.push_back(NodeObject(member));
    if (!member.status) nodes.back()["up"] = IsUp(member, view.members);
  }
  return {{"cluster", view.first.cluster},
          {"verdict", VerdictName(health.verdict)},
          {"headline", health.headline},
          {"advice", health.advice},
          {"failures_tolerated", health.failures_tolerated},
          {"safety", SafetyObject(view, verdict.safety)},
          {"buckets", ToJson(verdict.buckets)},
          {"backups", view.backups ? view.backups->ToJson() : Json()},
          {"partitions", view.layout.partition_count()},
          {"partitions_impaired", health.partitions_impaired},
          {"layout_version", view.layout.version()},
          {"layout_newest", view.first.layout_newest},
          {"regions", ToJson(DescribeRegions(view.members))},
          {"streams", ToJson(view.streams)},
          {"restores", ToJson(view.restores)},
          {"nodes", std::move(nodes)}};
}

}  // namespace eddy::insight
