#include "tools/backup/backup_place.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <map>
#include <ranges>
#include <set>
#include <thread>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "tools/backup/catalog/bucket_sources.h"
#include "tools/backup/covered_times.h"
#include "tools/ctl/data/lost_bucket_calls.h"

namespace eddy::tools {

namespace {

// An unreadable or incomplete backup may still hold the only copy of some keys.
std::string AdviceToSetAside(const FoundBackup& backup) {
  return fmt::format(
      "make a new backup with --full and verify it, then move {} elsewhere and try again",
      backup.path);
}

int64_t HourOfBackup(WallTime time) { return time.time_since_epoch() / std::chrono::hours(1); }
int64_t DayOfBackup(WallTime time) { return time.time_since_epoch() / std::chrono::days(1); }
// 1970 began on a Thursday.
int64_t WeekOfBackup(WallTime time) { return (DayOfBackup(time) + 3) / 7; }

int64_t MonthOfBackup(WallTime time) {
  const std::chrono::year_month_day date{
      std::chrono::sys_days(std::chrono::days(DayOfBackup(time)))};
  return int64_t{12} * static_cast<int>(date.year()) + static_cast<unsigned>(date.month());
}

// `backups` are oldest first.
void KeepOneOfEachPeriod(const std::vector<const BackupManifest*>& backups,
                         int64_t (*period_of)(WallTime), size_t count, std::set<std::string>* ids) {
  std::map<int64_t, const BackupManifest*> chosen;
  for (const BackupManifest* const backup : backups) {
    const BackupManifest*& first = chosen[period_of(backup->created_at)];
    if (first == nullptr || (backup->complete() && !first->complete())) first = backup;
  }
  for (auto period = chosen.rbegin(); period != chosen.rend() && count > 0; ++period, --count)
    ids->insert(period->second->id);
}

// Those that stay although they are not among the newest.
std::set<std::string> IdsOfOlderKept(const std::vector<FoundBackup>& backups,
                                     const PruneOptions& options) {
  std::set<std::string> ids;
  if (options.thinning) {
    ids.insert(options.thinning->pinned_ids.begin(), options.thinning->pinned_ids.end());
    ids.insert(options.thinning->newest_id);
  }
  std::vector<const BackupManifest*> candidates;
  for (const FoundBackup& backup : backups) {
    if (backup.manifest && backup.cluster_id != options.forget)
      candidates.push_back(&*backup.manifest);
  }
  KeepOneOfEachPeriod(candidates, HourOfBackup, options.periods.hours, &ids);
  KeepOneOfEachPeriod(candidates, DayOfBackup, options.periods.days, &ids);
  KeepOneOfEachPeriod(candidates, WeekOfBackup, options.periods.weeks, &ids);
  KeepOneOfEachPeriod(candidates, MonthOfBackup, options.periods.months, &ids);
  return ids;
}

// The backups of each cluster that a restore would choose by itself, or advise.
std::set<std::string> IdsOfLastGood(const std::vector<FoundBackup>& backups) {
  using Quality = bool (*)(const BackupManifest&);
  const std::array<Quality, 4> qualities = {
      [](const BackupManifest&) { return true; },
      [](const BackupManifest& each) { return each.complete(); },
      [](const BackupManifest& each) { return !FollowsLoss(each); },
      [](const BackupManifest& each) { return !IsWithinRestore(each); }};
  std::set<std::string> ids;
  for (const Quality has_quality : qualities) {
    std::set<std::string> seen;
    for (const FoundBackup& backup : std::views::reverse(backups)) {
      if (!backup.manifest || !has_quality(*backup.manifest) ||
          !seen.insert(backup.cluster_id).second)
        continue;
      ids.insert(backup.manifest->id);
      for (const FoundBackup* needed : BackupsNeededBy(backups, backup))
        ids.insert(needed->manifest->id);
    }
  }
  return ids;
}

// A newer version may share files between its backups in other ways.
Status CheckFormatsAreKnown(const std::vector<FoundBackup>& backups) {
  for (const FoundBackup& backup : backups) {
    if (!backup.manifest && backup.manifest.error().code == Code::kWrongCluster)
      return Fail(Code::kWrongCluster, "nothing was removed: " + backup.manifest.error().text);
  }
  return {};
}

// Keeps those that the service has not made, and leaves only the others in `backups`.
void KeepBackupsOfOthers(const Thinning& thinning, const BackupMarks& marks,
                         std::vector<FoundBackup>* backups, PrunePlan* plan) {
  std::string own_cluster;
  for (const FoundBackup& backup : *backups) {
    if (backup.manifest && backup.manifest->id == thinning.newest_id)
      own_cluster = backup.cluster_id;
  }
  for (FoundBackup& backup : std::exchange(*backups, {})) {
    // Nothing tells whose it is, and its files may be sound.
    if (!backup.manifest) continue;
    if (backup.cluster_id == own_cluster &&
        (thinning.adopts || marks.Has(BackupIdIn(backup.path), BackupMark::kService))) {
      backups->push_back(std::move(backup));
    } else {
      plan->kept.backups.push_back(std::move(backup));
    }
  }
}

std::vector<std::string> IdsOfUnmarked(const std::vector<FoundBackup>& kept,
                                       const Thinning& thinning, const BackupMarks& marks) {
  const auto newest = std::ranges::find(kept, thinning.newest_id,
                                        [](const FoundBackup& each) { return each.manifest->id; });
  std::vector<std::string> ids;
  for (const FoundBackup& backup : kept) {
    const std::string id = BackupIdIn(backup.path);
    if (newest != kept.end() && backup.cluster_id == newest->cluster_id &&
        !marks.Has(id, BackupMark::kService) && !marks.Has(id, BackupMark::kPin))
      ids.push_back(id);
  }
  return ids;
}

// Such as the last backup before nodes were replaced. The removed ones are newest first.
void KeepSoleCoverage(uint64_t covered_from, PrunePlan* plan) {
  for (FoundBackup& backup : std::exchange(plan->removed.backups, {})) {
    const bool is_needed = CoversMore(backup, plan->kept.backups, covered_from);
    (is_needed ? plan->kept : plan->removed).backups.push_back(std::move(backup));
  }
}

}  // namespace

Status RetryWhilePlaceIsBusy(const std::function<Status()>& attempt) {
  constexpr std::chrono::seconds kPatience{20};
  constexpr std::chrono::milliseconds kPause{200};
  for (const auto end = std::chrono::steady_clock::now() + kPatience;;
       std::this_thread::sleep_for(kPause)) {
    Status done = attempt();
    if (done || done.error().code != Code::kConflict || std::chrono::steady_clock::now() > end)
      return done;
  }
}

WallTime WallTimeNow() {
  return WallTime(std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch()));
}

std::string BackupIdAt(WallTime time) {
  const auto ms = time.time_since_epoch().count();
  return fmt::format("{:%Y%m%dT%H%M%S}.{:03}Z", fmt::gmtime(static_cast<std::time_t>(ms / 1000)),
                     ms % 1000);
}

std::string BackupIdIn(const std::string& path) {
  std::string name = std::filesystem::path(path).filename();
  if (name.ends_with(kPartialSuffix)) name.erase(name.rfind('.'));
  return name;
}

bool IsBackupId(std::string_view name) {
  return std::ranges::equal(name, std::string_view("########T######.###Z"), [](char c, char form) {
    return form == '#' ? c >= '0' && c <= '9' : c == form;
  });
}

bool FollowsLoss(const BackupManifest& backup) {
  return std::ranges::count(backup.without, kLostReplicas) > 0;
}

bool IsWithinRestore(const BackupManifest& backup) {
  return std::ranges::count(backup.without, kRestOfRestore) > 0;
}

bool HasDamagedManifest(const FoundBackup& backup) {
  return !backup.manifest && backup.manifest.error().code == Code::kCorruption;
}

PruneReport PrunePlan::Report() const {
  PruneReport report;
  report.warnings = warnings;
  for (const FoundBackup& backup : kept.backups) report.kept.push_back(backup.path);
  report.spared = spared;
  report.claimed = claimed;
  report.unmarked_ids = unmarked_ids;
  report.uncovered = DescribeLostCoverage(removed, kept.backups);
  report.removed = removed.partials;
  for (const FoundBackup& backup : removed.backups) report.removed.push_back(backup.path);
  std::ranges::sort(report.removed);
  return report;
}

Result<PrunePlan> PlanPrune(const BackupList& list, const PruneOptions& options,
                            const BackupClaims& claims) {
  std::vector<FoundBackup> backups = list.backups;
  std::erase_if(backups,
                [](const FoundBackup& each) { return !IsBackupId(BackupIdIn(each.path)); });
  if (Status known = CheckFormatsAreKnown(backups); !known) return std::unexpected(known.error());
  const std::string newest = backups.empty() ? "" : BackupIdIn(backups.back().path);
  const std::set<std::string> last_good = IdsOfLastGood(backups);
  PrunePlan plan;
  if (options.thinning) KeepBackupsOfOthers(*options.thinning, claims.marks, &backups, &plan);
  std::set<std::string> older_kept = IdsOfOlderKept(backups, options);
  older_kept.insert(claims.needed_ids.begin(), claims.needed_ids.end());
  size_t newer = 0;
  for (const FoundBackup& backup : std::views::reverse(backups)) {
    if (!backup.manifest && !HasDamagedManifest(backup)) {
      plan.warnings.push_back(
          "WARNING: a backup with an unreadable manifest stays, with all files that it may need, "
          "until you delete that manifest: " +
          backup.manifest.error().text);
      continue;
    }
    const std::string id = BackupIdIn(backup.path);
    const bool is_claimed = claims.marks.Has(id, BackupMark::kPin) || claims.held_ids.contains(id);
    const bool is_forgotten = backup.manifest && backup.cluster_id == options.forget;
    const bool is_recent = !is_forgotten && newer++ < options.keep;
    if (!backup.manifest) {
      if (is_recent) {
        return Fail(Code::kCorruption,
                    fmt::format("nothing was removed, because a backup that would stay is "
                                "unreadable ({}): {}",
                                backup.manifest.error().text, AdviceToSetAside(backup)));
      }
      if (!is_claimed) plan.removed.backups.push_back(backup);
      continue;
    }
    const bool is_wanted = is_recent || older_kept.contains(backup.manifest->id);
    const bool is_last = !is_forgotten && last_good.contains(backup.manifest->id);
    (is_wanted || is_last || is_claimed ? plan.kept : plan.removed).backups.push_back(backup);
    if (is_last && !is_wanted) plan.spared.push_back(backup);
    if (is_claimed && !is_last && !is_wanted) plan.claimed.push_back(backup.path);
  }
  if (options.thinning) KeepSoleCoverage(options.thinning->covered_from, &plan);
  std::ranges::sort(plan.kept.backups, {}, &FoundBackup::path);
  if (options.thinning)
    plan.unmarked_ids = IdsOfUnmarked(plan.kept.backups, *options.thinning, claims.marks);
  for (const std::string& partial : list.partials) {
    const std::string id = BackupIdIn(partial);
    const bool is_reused = id > newest && !options.thinning;
    if (IsBackupId(id)) (is_reused ? plan.kept : plan.removed).partials.push_back(partial);
  }
  return plan;
}

std::unexpected<Error> KeptBackupIsDamaged(const FoundBackup& backup, const std::string& file) {
  return Fail(Code::kCorruption,
              fmt::format("nothing was removed, because a backup that would stay is damaged ({} is "
                          "missing or has the wrong size): {}",
                          file, AdviceToSetAside(backup)));
}

}  // namespace eddy::tools
