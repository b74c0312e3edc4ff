#include "tools/backup/history_summary.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "ring/coverage.h"
#include "ring/machine.h"
#include "tools/backup/create/backup_coverage.h"

namespace eddy::tools {

namespace {

// With one clock. Throws what the JSON library throws.
BackupHistory HistoryOfMember(uint64_t tick, const nlohmann::ordered_json& answer) {
  BackupHistory history;
  if (answer.is_null()) return history;
  BackupHistory::MachineClock clock{.since = tick};
  for (const auto& offset : answer.at("offsets")) {
    clock.offsets.emplace_back(offset.at("tick").get<uint64_t>(),
                               offset.at("seconds").get<uint64_t>());
  }
  for (const auto& entry : answer.at("buckets")) {
    const auto name = DecodeBase64(entry.at("bucket_base64").get<std::string>(), Base64::kStandard);
    if (!name) continue;
    BucketHistory bucket{.bucket = *name, .table = entry.value("table", std::string())};
    if (const auto& since = entry.at("since"); !since.is_null() && since.get<uint64_t>() <= tick) {
      bucket.since = since.get<uint64_t>();
      clock.since = std::min(clock.since, *bucket.since);
    }
    for (const auto& each : entry.at("deletes")) {
      bucket.deletes.push_back({.tick = each.at("tick").get<uint64_t>(),
                                .keys = each.at("keys").get<uint64_t>(),
                                .everything = each.at("everything").get<bool>()});
    }
    history.buckets.push_back(std::move(bucket));
  }
  history.clocks.push_back(std::move(clock));
  return history;
}

// Each key was counted by up to `copies` replicas.
std::vector<BucketHistory::Deletes> LargestDeletes(const BucketHistory& bucket, size_t copies) {
  constexpr size_t kShownMax = 5;
  std::map<uint64_t, std::vector<BucketHistory::Deletes>> by_tick;
  for (const BucketHistory::Deletes& each : bucket.deletes) {
    if (each.tick > bucket.reach.value_or(UINT64_MAX)) by_tick[each.tick].push_back(each);
  }
  std::vector<BucketHistory::Deletes> sums;
  for (const auto& [tick, counts] : by_tick) {
    BucketHistory::Deletes sum{.tick = tick};
    for (const BucketHistory::Deletes& each : counts) {
      sum.keys += each.keys;
      sum.everything = sum.everything || each.everything;
    }
    sum.keys /= std::clamp<size_t>(copies, 1, counts.size());
    sums.push_back(sum);
  }
  std::ranges::sort(sums, std::greater<>(), [](const BucketHistory::Deletes& each) {
    return std::pair(each.everything ? UINT64_MAX : each.keys, each.tick);
  });
  sums.resize(std::min(sums.size(), kShownMax));
  std::ranges::sort(sums, {}, &BucketHistory::Deletes::tick);
  return sums;
}

BucketHistory SummarizeBucket(const std::string& name, const std::vector<ShownHistory>& members,
                              const std::vector<BackupHistory>& histories,
                              const BucketSettings& settings,
                              std::span<const ring::Layout> layouts) {
  BucketHistory sum{.bucket = name};
  std::vector<ring::MemberHistory> reaches;
  std::map<std::string, bool> has_window;  // by region, of those in the backup
  for (size_t i = 0; i < members.size(); ++i) {
    reaches.push_back(
        {.machine = std::string(ring::MachineOf(members[i].name)), .region = members[i].region});
    if (!members[i].answer.is_null()) has_window.emplace(members[i].region, false);
    const BucketHistory* const own = histories[i].Find(name);
    if (own == nullptr || !own->since) continue;
    has_window[members[i].region] = true;
    reaches.back().since = own->since;
    sum.reach = std::min(sum.reach.value_or(UINT64_MAX), *own->since);
    if (own->bucket != name) continue;
    if (!own->table.empty()) sum.table = own->table;
    sum.deletes.insert(sum.deletes.end(), own->deletes.begin(), own->deletes.end());
  }
  size_t copies = 0;
  const auto quorum_of = [&](const std::string& region, size_t machines) -> size_t {
    // The settings no longer say where a dropped bucket was stored.
    if (has_window.contains(region) && !has_window.at(region)) return 0;
    const size_t replicas = std::min(machines, settings.ReplicasIn(name, region));
    copies += replicas;
    return settings.WriteQuorum(name, replicas);
  };
  sum.since = ring::EarliestCoveredTick(reaches, quorum_of);
  const auto since_of = [&](const ring::Member& member) -> std::optional<uint64_t> {
    const auto found = std::ranges::find(members, member.id, &ShownHistory::id);
    return found == members.end() ? std::nullopt
                                  : reaches[static_cast<size_t>(found - members.begin())].since;
  };
  if (sum.since != sum.reach && !layouts.empty()) {
    uint64_t by_partition = 0;
    for (const ring::Layout& layout : layouts) {
      by_partition = std::max(by_partition, CoverageOfBuckets(layout, settings, {&name, 1})
                                                .EarliestTick(since_of)
                                                .value_or(UINT64_MAX));
    }
    if (by_partition < sum.since.value_or(UINT64_MAX)) sum.since = by_partition;
  }
  sum.deletes = LargestDeletes(sum, copies);
  return sum;
}

}  // namespace

Result<BackupHistory> SummarizeHistory(uint64_t tick, const std::vector<ShownHistory>& members,
                                       const BucketSettings& settings,
                                       std::span<const ring::Layout> layouts) {
  BackupHistory sum{.tick = tick};
  std::vector<BackupHistory> histories;
  std::set<std::string> names;
  std::set<std::string_view> machines;
  for (const ShownHistory& member : members) {
    try {
      histories.push_back(HistoryOfMember(tick, member.answer));
    } catch (const nlohmann::json::exception&) {
      return Fail(Code::kCorruption,
                  "this version of eddyctl cannot read the reply of node " + member.name);
    }
    const BackupHistory& own = histories.back();
    for (const BucketHistory& bucket : own.buckets) names.insert(bucket.bucket);
    if (!own.clocks.empty() && machines.insert(ring::MachineOf(member.name)).second) {
      sum.clocks.push_back(own.clocks.front());
    }
  }
  for (const std::string& name : names) {
    const auto ordered = OrderedBucket::Parse(name);
    if (ordered && ordered->id == OrderedBucket::kSystemId) continue;
    sum.buckets.push_back(SummarizeBucket(name, members, histories, settings, layouts));
  }
  return sum;
}

void ApplyLiveWindows(const nlohmann::ordered_json& answer, bool has_all_members,
                      BackupHistory* history) {
  if (!answer.contains("buckets")) return;
  std::map<std::string, uint64_t> seconds;
  for (const auto& row : answer.at("buckets")) {
    const auto name = row.find("bucket_base64");
    const auto ms = row.find("since_ms");
    if (name == row.end() || ms == row.end() || !name->is_string() || !ms->is_number()) continue;
    seconds[name->get<std::string>()] = (ms->get<uint64_t>() + 999) / 1000;
  }
  for (BucketHistory& bucket : history->buckets) {
    const auto live = seconds.find(EncodeBase64(bucket.bucket, Base64::kStandard));
    const std::optional<uint64_t> least = has_all_members ? bucket.reach : bucket.since;
    if (live == seconds.end() || !least) continue;
    bucket.since = std::max(*least, history->TickEndedBy(live->second));
  }
}

}  // namespace eddy::tools
