#include "tools/backup/catalog/backup_order.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "tools/backup/backup_place.h"

namespace eddy::tools {

namespace {

void IdentifyClusters(std::vector<FoundBackup>* backups) {
  for (auto backup = backups->begin(); backup != backups->end(); ++backup) {
    if (!backup->manifest) continue;
    const auto earlier = std::find_if(backups->begin(), backup, [&](const FoundBackup& each) {
      return each.manifest && each.manifest->IsOfSameCluster(*backup->manifest);
    });
    backup->cluster_id = earlier != backup ? earlier->cluster_id : ClusterIdOf(*backup->manifest);
  }
}

// Nodes store their clocks in whole seconds, and a backup may begin long before its cut.
void CorrectDate(const BackupHistory& history, WallTime* created_at) {
  const WallTime cut{std::chrono::seconds(static_cast<int64_t>(history.until()))};
  if (*created_at > cut + std::chrono::minutes(1) || *created_at < cut - std::chrono::hours(1))
    *created_at = cut;
}

// The backups of each cluster change places only among each other.
void SortByTicks(std::vector<FoundBackup>* backups) {
  std::map<std::string, std::vector<FoundBackup*>> clusters;
  for (FoundBackup& backup : *backups) {
    if (backup.tick > 0) clusters[backup.cluster_id].push_back(&backup);
  }
  for (const auto& [id, places] : clusters) {
    std::vector<FoundBackup> own;
    own.reserve(places.size());
    for (FoundBackup* const place : places) own.push_back(std::move(*place));
    std::ranges::stable_sort(own, {}, &FoundBackup::tick);
    for (size_t i = 0; i < own.size(); ++i) *places[i] = std::move(own[i]);
  }
}

}  // namespace

std::string ClusterIdOf(const BackupManifest& manifest) {
  constexpr size_t kDigits = 8;
  const std::string whole = manifest.identity != Digest() || manifest.nodes.empty()
                                ? IdToHex(manifest.identity.high, manifest.identity.low)
                                : manifest.nodes.front().id.ToHex();
  return whole.substr(0, kDigits);
}

bool IsMisdated(const BackupManifest& manifest) {
  return manifest.history && IsBackupId(manifest.id) &&
         manifest.id != BackupIdAt(manifest.created_at);
}

void ArrangeBackups(BackupList* list) {
  for (FoundBackup& backup : list->backups) {
    if (!backup.manifest || !backup.manifest->history) continue;
    backup.tick = backup.manifest->history->tick;
    CorrectDate(*backup.manifest->history, &backup.manifest->created_at);
  }
  std::ranges::stable_sort(list->backups, {}, [](const FoundBackup& backup) {
    return backup.manifest && IsMisdated(*backup.manifest) ? BackupIdAt(backup.manifest->created_at)
                                                           : BackupIdIn(backup.path);
  });
  IdentifyClusters(&list->backups);
  SortByTicks(&list->backups);
}

}  // namespace eddy::tools
