#include "tools/backup/backup_place.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace eddy::tools {

namespace {

std::string IdInPath(const std::string& path) {
  std::string name = std::filesystem::path(path).filename();
  if (name.ends_with(kPartialSuffix)) name.erase(name.rfind('.'));
  return name;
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
  report.removed = removed.partials;
  for (const FoundBackup& backup : removed.backups) report.removed.push_back(backup.path);
  std::ranges::sort(report.removed);
  return report;
}

Result<PrunePlan> PlanPrune(const BackupList& list, size_t keep) {
  std::vector<FoundBackup> backups = list.backups;
  std::erase_if(backups, [](const FoundBackup& each) { return !IsBackupId(IdInPath(each.path)); });
  const auto oldest_kept = backups.end() - static_cast<ptrdiff_t>(std::min(keep, backups.size()));
  PrunePlan plan;
  plan.removed.backups.assign(backups.begin(), oldest_kept);
  plan.kept.backups.assign(oldest_kept, backups.end());
  for (const FoundBackup& backup : plan.kept.backups) {
    if (backup.manifest) continue;
    return Fail(Code::kCorruption,
                fmt::format("nothing was removed, because a backup that would stay is unreadable "
                            "({}): delete {} and try again",
                            backup.manifest.error().text, backup.path));
  }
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
                          "missing or has the wrong size): delete {} and try again",
                          file, backup.path));
}

}  // namespace eddy::tools
