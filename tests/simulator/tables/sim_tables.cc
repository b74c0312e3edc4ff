#include "tests/simulator/tables/sim_tables.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "server/insight/settings/table_definition.h"

namespace eddy::sim {

void SetTablesOf(const cluster::Settings& settings, PlantedBug bug, node::BucketTable* buckets) {
  const cluster::Settings::Value* const counter = settings.Find(insight::kTableIdsSetting);
  if (counter == nullptr) return;
  std::map<uint64_t, uint64_t> newest_ids;
  for (const auto& [name, value] : settings.values()) {
    if (name.starts_with(insight::kStreamSettingPrefix)) {
      const insight::Stream stream = insight::Stream::Decode(name, value.text).value();
      newest_ids.emplace(stream.id, stream.id);
      if (stream.is_draining()) newest_ids.emplace(stream.table_id, insight::Stream::kDrainingId);
    }
    if (!name.starts_with(insight::kTableSettingPrefix)) continue;
    const insight::Table table =
        insight::Table::Decode(name.substr(insight::kTableSettingPrefix.size()), value.text)
            .value();
    for (const uint64_t id : table.Ids()) newest_ids.emplace(id, table.newest_id);
  }
  const bool reuses = bug == PlantedBug::kTableIdReused && !newest_ids.empty();
  const uint64_t next_id = reuses ? newest_ids.rbegin()->first + 1 : std::stoull(counter->text);
  buckets->SetTables(std::move(newest_ids), next_id);
}

std::vector<std::string> ItemBucketsOf(const cluster::Settings& settings) {
  std::vector<std::string> buckets;
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(insight::kTableSettingPrefix)) continue;
    buckets.push_back(
        insight::Table::Decode(name.substr(insight::kTableSettingPrefix.size()), value.text)
            ->Bucket());
  }
  return buckets;
}

SimTables::SimTables(const Setting& setting, Random random)
    : setting_(setting), random_(random), service_(this, setting.deadline, random_.Fork()) {}

void SimTables::Begin(Call call) {
  server::Task<bool> task = call.run(this);
  running_.push_back({std::move(call), std::move(task)});
}

void SimTables::Serve() {
  const cluster::Cluster& cluster = *setting_.cluster;
  while (true) {
    const auto over =
        std::ranges::find_if(orders_, [&](const auto& each) { return !cluster.Waits(each.first); });
    if (over == orders_.end()) break;
    auto order = orders_.extract(over);
    const bool is_made = cluster.settings().HasMade(order.key());
    order.mapped()(is_made ? Status() : Fail(Code::kUnknownOutcome, "it has not been decided"));
  }
  running_.remove_if([](const Running& each) {
    if (each.task.done()) each.call.ended();
    return each.task.done();
  });
}

void SimTables::AbandonCalls() {
  for (const Running& each : running_) each.call.ended();
}

void SimTables::ChangeSettings(std::vector<cluster::SettingsChange> changes, std::string by,
                               Changed done) {
  const Now now = front().now();
  std::string id = fmt::format("{}{:x}", kTableOrderPrefix, random_.Next());
  const Status ordered = setting_.cluster->Order(
      now, {.id = id, .by = std::move(by), .at = now.wall, .changes = std::move(changes)});
  if (!ordered) return done(ordered);
  orders_.emplace(std::move(id), std::move(done));
}

std::vector<server::TableHost::Member> SimTables::MembersWithoutSettings(uint64_t version) {
  const cluster::Cluster& cluster = *setting_.cluster;
  const node::Node& node = *setting_.node;
  std::vector<Member> members;
  if (cluster.layouts() == nullptr || setting_.bug == PlantedBug::kBackfillUnfenced) return members;
  for (const ring::Member& member : cluster.layouts()->newest().members()) {
    if (cluster.SettingsStoredBy(member.id) >= version) continue;
    members.push_back({member.name, member.id == node.id() || node.Reachable(member.id)});
  }
  return members;
}

bool SimTables::Tends(std::string_view bucket, ring::PartitionId partition) {
  std::string_view reason;
  return setting_.node->Ready(&reason) && setting_.node->IsFirstReplica(bucket, partition);
}

bool SimTables::HasWritesOfOtherRegions(Duration ago) {
  const node::Node& node = *setting_.node;
  const ring::Member* const self = node.layout().Find(node.id());
  if (self == nullptr) return true;
  return std::ranges::all_of(node.ReportRegions(front().now()).links, [&](const auto& link) {
    return link.to != node.layout().RegionOf(*self).id() || (link.lag && *link.lag <= ago);
  });
}

void SimTables::EventsChanged(std::string_view key, const storage::WaitingEvents* events,
                              bool is_leader) {
  if (setting_.stream_bugs->ShowsEvents(events, is_leader))
    service_.EventsChanged(key, events, is_leader);
}

void SimTables::ListMarks(std::string from, size_t marks_max, MarksListed done) {
  done(setting_.stream_bugs->ListMarks(from, marks_max));
}

}  // namespace eddy::sim
