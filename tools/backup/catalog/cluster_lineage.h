// The clusters that have backups in one place, and which of them continue others. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/time.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/catalog/backup_notes.h"

namespace eddy::tools {

// Clusters are named by their ids (ArrangeBackups).
class ClusterLineage {
 public:
  struct Cluster {
    const BackupManifest* oldest = nullptr;
    const BackupManifest* newest = nullptr;
    ClusterAncestors ancestors = {};
  };

  // Borrows the list.
  explicit ClusterLineage(const BackupList& list);

  const std::map<std::string, Cluster>& clusters() const { return clusters_; }

  // The clusters that a restore into `target` could mean; a target without backups here has the
  // empty id. Those that were restored from the target are not meant, nor are its own ancestors,
  // unless they have made a backup since. No other cluster counts as a successor, because a drill
  // looks the same.
  std::vector<std::string> CandidatesFor(const std::string& target) const;

  // The other clusters that have lived beside `own`, and have made a backup in about the last day.
  // Requires that `own` has a backup.
  std::vector<std::string> RivalsOf(const std::string& own, WallTime now) const;

 private:
  std::map<std::string, Cluster> clusters_;
};

}  // namespace eddy::tools
