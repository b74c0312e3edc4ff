#include "tools/backup/backup_place.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <ranges>
#include <set>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "tools/backup/covered_times.h"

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
  PrunePlan plan;
  std::set<std::string> seen;
  std::set<std::string> seen_complete;
  size_t newer = 0;
  for (const FoundBackup& backup : std::views::reverse(backups)) {
    if (backup.manifest && backup.cluster_id == options.forget) {
      plan.removed.backups.push_back(backup);
      continue;
    }
    const bool is_recent = newer++ < options.keep;
    if (!backup.manifest) {
      const Error& error = backup.manifest.error();
      if (error.code == Code::kWrongCluster) {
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
    (is_recent || is_last ? plan.kept : plan.removed).backups.push_back(backup);
    if (is_last && !is_recent) plan.spared.push_back(backup);
  }
  std::ranges::reverse(plan.kept.backups);
  const std::string newest = backups.empty() ? "" : IdInPath(backups.back().path);
  for (const std::string& partial : list.partials) {
    const std::string id = IdInPath(partial);
    if (IsBackupId(id)) (id > newest ? plan.kept : plan.removed).partials.push_back(partial);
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
