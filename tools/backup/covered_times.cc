#include "tools/backup/covered_times.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/backup/typed_time.h"

namespace eddy::tools {

namespace {

// The first and the last second of each.
using CoveredPeriods = std::vector<std::pair<uint64_t, uint64_t>>;

const BackupHistory* HistoryOfBackup(const FoundBackup& backup) {
  return backup.manifest && backup.manifest->history ? &*backup.manifest->history : nullptr;
}

// A table may have been deleted and created again, and a deleted one may have lost its name.
std::vector<const BucketHistory*> HistoriesOfTarget(const BackupHistory* history,
                                                    const RewindTarget& target) {
  std::vector<const BucketHistory*> found;
  if (history == nullptr) return found;
  const BucketHistory* const bucket = history->Find(target.bucket);
  for (const BucketHistory& each : history->buckets) {
    const bool may_be_table =
        IsOrderedBucket(each.bucket) && (each.table.empty() || each.table == target.table);
    const bool is_child = target.bucket == kBuiltInParent && IsOfBuiltInParent(each.bucket);
    if (target.is_all() || is_child || (target.table.empty() ? &each == bucket : may_be_table))
      found.push_back(&each);
  }
  return found;
}

// The hidden buckets that have had this table's name, and that the backup covers at that time.
std::set<std::string> CoveredNamesakes(const FoundBackup& backup, const std::string& table,
                                       uint64_t second) {
  std::set<std::string> buckets;
  const BackupHistory* const history = HistoryOfBackup(backup);
  if (table.empty() || history == nullptr || second > history->until()) return buckets;
  const uint64_t tick = history->TickEndedBy(second);
  for (const BucketHistory& each : history->buckets) {
    if (each.table == table && each.since.value_or(UINT64_MAX) <= tick) buckets.insert(each.bucket);
  }
  return buckets;
}

// Manifests do not say which of several tables had the name at a time. A deleted one stays covered,
// even in a backup that does not cover its successor yet. Null unless one backup covers them all.
const FoundBackup* ChooseBackupOfNamesakes(std::span<const FoundBackup> backups,
                                           const std::string& table, uint64_t second) {
  std::set<std::string> all;
  for (const FoundBackup& backup : backups) all.merge(CoveredNamesakes(backup, table, second));
  if (all.empty()) return nullptr;
  for (const FoundBackup& backup : backups) {
    if (CoveredNamesakes(backup, table, second) == all) return &backup;
  }
  return nullptr;
}

// Ascending, with a gap between any two.
CoveredPeriods PeriodsOfBucket(std::span<const FoundBackup> backups, const std::string& cluster_id,
                               const std::string& bucket) {
  CoveredPeriods all;
  for (const FoundBackup& backup : backups) {
    const BackupHistory* const history = HistoryOfBackup(backup);
    if (history == nullptr || backup.cluster_id != cluster_id) continue;
    const BucketHistory* const own = history->Find(bucket);
    if (own != nullptr && own->since)
      all.emplace_back(history->EndOf(*own->since), history->until());
  }
  std::ranges::sort(all);
  CoveredPeriods merged;
  for (const auto& [from, to] : all) {
    if (merged.empty() || from > merged.back().second + 1) merged.emplace_back(from, to);
    merged.back().second = std::max(merged.back().second, to);
  }
  return merged;
}

struct CoveredBucket {
  std::string label;
  std::map<uint64_t, BucketHistory::Deletes> deletes;  // by second
};

// By cluster id and bucket.
std::map<std::pair<std::string, std::string>, CoveredBucket> CoveredBuckets(
    std::span<const FoundBackup> backups) {
  std::map<std::pair<std::string, std::string>, CoveredBucket> buckets;
  for (const FoundBackup& backup : backups) {
    const BackupHistory* const history = HistoryOfBackup(backup);
    if (history == nullptr) continue;
    for (const BucketHistory& each : history->buckets) {
      if (!each.since) continue;
      CoveredBucket& bucket = buckets[{backup.cluster_id, each.bucket}];
      if (bucket.label.empty()) bucket.label = each.Label();
      // Those of the newest backup, because the mistake is usually recent.
      if (!each.deletes.empty()) bucket.deletes.clear();
      for (const BucketHistory::Deletes& deletes : each.deletes) {
        bucket.deletes[history->EndOf(deletes.tick - 1)] = deletes;
      }
    }
  }
  // By cluster id and label. Of the tables with one name, all but the newest have been deleted.
  std::map<std::pair<std::string, std::string>, uint64_t> newest;
  for (const auto& [name, bucket] : buckets) {
    const auto ordered = OrderedBucket::Parse(name.second);
    if (!ordered) continue;
    uint64_t& id = newest[std::pair(name.first, bucket.label)];
    id = std::max<uint64_t>(id, ordered->id);
  }
  for (auto& [name, bucket] : buckets) {
    const auto ordered = OrderedBucket::Parse(name.second);
    if (ordered && ordered->id < newest.at(std::pair(name.first, bucket.label))) {
      bucket.label += fmt::format(" (#{}, until it was deleted)", ordered->id);
    }
  }
  return buckets;
}

std::string PeriodInWords(uint64_t from, uint64_t to) {
  return fmt::format("from {} to {}", FormatUnixSecond(from), FormatUnixSecond(to));
}

}  // namespace

std::string RewindTarget::Label() const {
  if (is_all()) return "the data with point_in_time";
  return table.empty() ? "bucket " + Quoted(bucket) : "table " + Quoted(table);
}

const FoundBackup* ChooseBackupAt(std::span<const FoundBackup> backups, const RewindTarget& target,
                                  uint64_t second) {
  if (const FoundBackup* const whole = ChooseBackupOfNamesakes(backups, target.table, second)) {
    return whole;
  }
  const FoundBackup* possible = nullptr;
  const FoundBackup* best = nullptr;
  size_t most = 0;
  for (const FoundBackup& backup : backups) {
    const BackupHistory* const history = HistoryOfBackup(backup);
    if (history == nullptr || second > history->until()) continue;
    const uint64_t tick = history->TickEndedBy(second);
    size_t covered = 0;
    for (const BucketHistory* each : HistoriesOfTarget(history, target)) {
      if (each->since.value_or(UINT64_MAX) <= tick) ++covered;
      if (possible == nullptr && each->reach.value_or(UINT64_MAX) <= tick) possible = &backup;
    }
    if (covered > most) best = &backup;
    most = std::max(most, covered);
  }
  return best != nullptr ? best : possible;
}

std::optional<uint64_t> NearestCoveredTime(std::span<const FoundBackup> backups,
                                           const RewindTarget& target, uint64_t second) {
  const auto distance = [&](uint64_t time) {
    return std::max(time, second) - std::min(time, second);
  };
  std::optional<uint64_t> nearest;
  for (const FoundBackup& backup : backups) {
    const BackupHistory* const history = HistoryOfBackup(backup);
    if (history == nullptr) continue;
    for (const BucketHistory* each : HistoriesOfTarget(history, target)) {
      if (!each->since) continue;
      const uint64_t time =
          std::min(std::max(second, history->EndOf(*each->since)), history->until());
      if (!nearest || distance(time) < distance(*nearest)) nearest = time;
    }
  }
  return nearest;
}

std::vector<std::string> DescribeCoverage(std::span<const FoundBackup> backups) {
  std::vector<std::string> lines;
  for (const auto& [name, bucket] : CoveredBuckets(backups)) {
    for (const auto& [from, to] : PeriodsOfBucket(backups, name.first, name.second)) {
      lines.push_back(fmt::format("{}: any time {}", bucket.label, PeriodInWords(from, to)));
    }
    for (const auto& [second, deletes] : bucket.deletes) {
      lines.push_back(
          fmt::format("  {}  deleted keys: {}", FormatUnixSecond(second),
                      deletes.everything ? "all" : "about " + FormatCount(deletes.keys)));
    }
  }
  return lines;
}

nlohmann::ordered_json CoverageObject(const BackupManifest& manifest) {
  auto list = nlohmann::ordered_json::array();
  if (!manifest.history) return list;
  const BackupHistory& history = *manifest.history;
  for (const BucketHistory& bucket : history.buckets) {
    if (!bucket.since) continue;
    auto deletes = nlohmann::ordered_json::array();
    for (const BucketHistory::Deletes& each : bucket.deletes) {
      deletes.push_back({{"at", FormatUnixSecond(history.EndOf(each.tick - 1))},
                         {"keys", each.keys},
                         {"everything", each.everything}});
    }
    const bool is_table = IsOrderedBucket(bucket.bucket);
    list.push_back({{is_table ? "table" : "bucket", is_table ? bucket.table : bucket.bucket},
                    {"from", FormatUnixSecond(history.EndOf(*bucket.since))},
                    {"to", FormatUnixSecond(history.until())},
                    {"deletes", std::move(deletes)}});
  }
  return list;
}

bool CoversMore(const FoundBackup& backup, std::span<const FoundBackup> others, uint64_t from) {
  const BackupHistory* const history = HistoryOfBackup(backup);
  if (history == nullptr || history->until() < from) return false;
  return std::ranges::any_of(history->buckets, [&](const BucketHistory& each) {
    if (!each.since) return false;
    const uint64_t first = std::max(from, history->EndOf(*each.since));
    return std::ranges::none_of(PeriodsOfBucket(others, backup.cluster_id, each.bucket),
                                [&](const auto& period) {
                                  return period.first <= first && period.second >= history->until();
                                });
  });
}

std::vector<std::string> DescribeLostCoverage(const BackupList& removed,
                                              std::span<const FoundBackup> kept) {
  std::vector<std::string> lines;
  for (const auto& [name, bucket] : CoveredBuckets(removed.backups)) {
    const CoveredPeriods staying = PeriodsOfBucket(kept, name.first, name.second);
    const std::string start = fmt::format("no remaining backup covers {} ", bucket.label);
    for (auto [from, to] : PeriodsOfBucket(removed.backups, name.first, name.second)) {
      for (const auto& [first, last] : staying) {
        if (last < from || first > to) continue;
        if (first > from) lines.push_back(start + PeriodInWords(from, first - 1));
        from = last + 1;
      }
      if (from <= to) lines.push_back(start + PeriodInWords(from, to));
    }
  }
  return lines;
}

}  // namespace eddy::tools
