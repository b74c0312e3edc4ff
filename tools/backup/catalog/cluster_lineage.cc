#include "tools/backup/catalog/cluster_lineage.h"

#include <algorithm>
#include <chrono>

namespace eddy::tools {

ClusterLineage::ClusterLineage(const BackupList& list) {
  for (const FoundBackup& backup : list.backups) {
    if (!backup.manifest) continue;
    Cluster& cluster = clusters_[backup.cluster_id];
    if (cluster.oldest == nullptr) cluster.oldest = &*backup.manifest;
    cluster.newest = &*backup.manifest;
    JoinAncestors(backup.notes.ancestors, &cluster.ancestors);
  }
}

bool ClusterLineage::HasSuccessor(const std::string& id) const {
  return std::ranges::any_of(clusters_, [&](const auto& other) {
    const auto last = other.second.ancestors.find(id);
    return other.first != id && last != other.second.ancestors.end() &&
           last->second >= clusters_.at(id).newest->id;
  });
}

std::vector<std::string> ClusterLineage::CandidatesFor(const std::string& target) const {
  std::vector<std::string> ids;
  for (const auto& [id, cluster] : clusters_) {
    if (id == target || !(HasSuccessor(id) || cluster.ancestors.contains(target)))
      ids.push_back(id);
  }
  if (!ids.empty()) return ids;
  // Wrong clocks can make clusters succeed each other.
  for (const auto& [id, cluster] : clusters_) ids.push_back(id);
  return ids;
}

std::vector<std::string> ClusterLineage::RivalsOf(const std::string& own, WallTime now) const {
  // A nightly backup may be a little late.
  constexpr std::chrono::hours kLivingFor{26};
  const Cluster& ours = clusters_.at(own);
  std::vector<std::string> ids;
  for (const auto& [id, other] : clusters_) {
    if (id == own || other.newest->created_at + kLivingFor < now) continue;
    const auto last = ours.ancestors.find(id);
    if (other.newest->id > (last == ours.ancestors.end() ? ours.oldest->id : last->second))
      ids.push_back(id);
  }
  return ids;
}

}  // namespace eddy::tools
