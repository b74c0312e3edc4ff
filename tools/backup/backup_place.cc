#include "tools/backup/backup_place.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "tools/backup/covered_times.h"
#include "tools/ctl/data/lost_bucket_calls.h"

namespace eddy::tools {

namespace {

std::string IdInPath(const std::string& path) {
  std::string name = std::filesystem::path(path).filename();
  if (name.ends_with(kPartialSuffix)) name.erase(name.rfind('.'));
  return name;
}

// An unreadable or incomplete backup may still hold the only copy of some keys.
std::string AdviceToSetAside(const FoundBackup& backup) {
  return fmt::format(
      "make a new backup with --full and verify it, then move {} elsewhere and try again",
      backup.path);
}

// `backups` are oldest first.
void KeepOneOfEachPeriod(const std::vector<const BackupManifest*>& backups,
                         std::chrono::hours length, size_t count, std::set<std::string>* ids) {
  std::map<int64_t, const BackupManifest*> chosen;
  for (const BackupManifest* const backup : backups) {
    const BackupManifest*& first = chosen[backup->created_at.time_since_epoch() / length];
    if (first == nullptr || (backup->complete() && !first->complete())) first = backup;
  }
  for (auto period = chosen.rbegin(); period != chosen.rend() && count > 0; ++period, --count)
    ids->insert(period->second->id);
}

// Those that stay although they are not among the newest.
std::set<std::string> IdsOfOlderKept(const std::vector<FoundBackup>& backups,
                                     const PruneOptions& options) {
  std::set<std::string> ids;
  std::string own_cluster;
  if (options.thinning) {
    ids.insert(options.thinning->pinned_ids.begin(), options.thinning->pinned_ids.end());
    ids.insert(options.thinning->newest_id);
    for (const FoundBackup& backup : backups) {
      if (IdInPath(backup.path) == options.thinning->newest_id) own_cluster = backup.cluster_id;
    }
  }
  std::vector<const BackupManifest*> candidates;
  for (const FoundBackup& backup : backups) {
    if (!backup.manifest || backup.cluster_id == options.forget) continue;
    if (options.thinning && backup.cluster_id != own_cluster) {
      ids.insert(backup.manifest->id);
    } else {
      candidates.push_back(&*backup.manifest);
    }
  }
  KeepOneOfEachPeriod(candidates, std::chrono::hours(1), options.periods.hours, &ids);
  KeepOneOfEachPeriod(candidates, std::chrono::days(1), options.periods.days, &ids);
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

WallTime WallTimeNow() {
  return WallTime(std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch()));
}

std::string BackupIdAt(WallTime time) {
  const auto ms = time.time_since_epoch().count();
  return fmt::format("{:%Y%m%dT%H%M%S}.{:03}Z", fmt::gmtime(static_cast<std::time_t>(ms / 1000)),
                     ms % 1000);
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

PruneReport PrunePlan::Report() const {
  PruneReport report;
  for (const FoundBackup& backup : kept.backups) report.kept.push_back(backup.path);
  report.spared = spared;
  report.uncovered = DescribeLostCoverage(removed, kept.backups);
  report.removed = removed.partials;
  for (const FoundBackup& backup : removed.backups) report.removed.push_back(backup.path);
  std::ranges::sort(report.removed);
  return report;
}

std::vector<FoundBackup> LastBackupsOfOtherClusters(const BackupList& list,
                                                    const std::string& cluster_id) {
  std::set<std::string> seen = {cluster_id};
  std::vector<FoundBackup> last;
  for (const FoundBackup& backup : std::views::reverse(list.backups)) {
    if (backup.manifest && seen.insert(backup.cluster_id).second) last.push_back(backup);
  }
  return last;
}

Result<PrunePlan> PlanPrune(const BackupList& list, const PruneOptions& options) {
  std::vector<FoundBackup> backups = list.backups;
  std::erase_if(backups, [](const FoundBackup& each) { return !IsBackupId(IdInPath(each.path)); });
  const std::set<std::string> older_kept = IdsOfOlderKept(backups, options);
  PrunePlan plan;
  std::set<std::string> seen;
  std::set<std::string> seen_complete;
  std::set<std::string> seen_before_loss;
  std::set<std::string> seen_outside_restore;
  size_t newer = 0;
  for (const FoundBackup& backup : std::views::reverse(backups)) {
    if (backup.manifest && backup.cluster_id == options.forget) {
      plan.removed.backups.push_back(backup);
      continue;
    }
    const bool is_recent = newer++ < options.keep;
    if (!backup.manifest) {
      const Error& error = backup.manifest.error();
      // A manifest that is newer, archived or on a failing mount may be intact and in use.
      if (error.code == Code::kWrongCluster || error.code == Code::kConflict ||
          error.code == Code::kIo) {
        return Fail(error.code, "nothing was removed: " + error.text);
      }
      if (is_recent) {
        return Fail(Code::kCorruption,
                    fmt::format("nothing was removed, because a backup that would stay is "
                                "unreadable ({}): {}",
                                error.text, AdviceToSetAside(backup)));
      }
      plan.removed.backups.push_back(backup);
      continue;
    }
    const std::string& cluster = backup.cluster_id;
    bool is_last = seen.insert(cluster).second;
    if (backup.manifest->complete() && seen_complete.insert(cluster).second) is_last = true;
    if (!FollowsLoss(*backup.manifest) && seen_before_loss.insert(cluster).second) is_last = true;
    if (!IsWithinRestore(*backup.manifest) && seen_outside_restore.insert(cluster).second)
      is_last = true;
    const bool is_wanted = is_recent || older_kept.contains(backup.manifest->id);
    (is_wanted || is_last ? plan.kept : plan.removed).backups.push_back(backup);
    if (is_last && !is_wanted) plan.spared.push_back(backup);
  }
  if (options.thinning) KeepSoleCoverage(options.thinning->covered_from, &plan);
  std::ranges::sort(plan.kept.backups, {}, &FoundBackup::path);
  const std::string newest = backups.empty() ? "" : IdInPath(backups.back().path);
  for (const std::string& partial : list.partials) {
    const std::string id = IdInPath(partial);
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
