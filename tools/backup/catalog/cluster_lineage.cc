#include "tools/backup/catalog/cluster_lineage.h"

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

std::vector<std::string> ClusterLineage::CandidatesFor(const std::string& target) const {
  const auto own = clusters_.find(target);
  const ClusterAncestors ancestors =
      own == clusters_.end() ? ClusterAncestors() : own->second.ancestors;
  std::vector<std::string> ids;
  for (const auto& [id, cluster] : clusters_) {
    const bool is_replaced = ancestors.contains(id) && ancestors.at(id) >= cluster.newest->id;
    if (id == target || !(is_replaced || cluster.ancestors.contains(target))) ids.push_back(id);
  }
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
