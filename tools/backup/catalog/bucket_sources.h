// Which backup supplies each bucket, when the chosen one was made while too many replicas of some
// buckets were down or lost. Buckets have the names that the chosen backup's notes list. Pure.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "tools/backup/backup_folder.h"

namespace eddy::tools {

// The chosen backup supplies all buckets that `earlier` does not name.
struct BucketSources {
  struct Earlier {
    const FoundBackup* backup = nullptr;
    std::vector<std::string> buckets = {};
  };

  std::vector<Earlier> earlier = {};
  // Later than those. They do not cover the buckets either, but have a node that all later ones
  // lack.
  std::vector<Earlier> partial = {};
  std::vector<std::string> uncovered = {};  // by any backup
};

bool NamesUncoveredBucket(const BackupNotes& notes);
// Whether it is readable, and has all nodes and buckets.
bool NeedsNoEarlierBackup(const FoundBackup& backup);
// The readable backups of the chosen one's cluster that come before it in `backups`, newest first.
std::vector<const FoundBackup*> BackupsBefore(std::span<const FoundBackup> backups,
                                              const FoundBackup& chosen);

// Takes each bucket from the newest backup of the chosen one's cluster, up to that one, that covers
// it. Buckets that can share a transaction come from one backup. With `only`, the other buckets do
// not matter. `backups` are oldest first, and the result points into them.
BucketSources ChooseBucketSources(std::span<const FoundBackup> backups, const FoundBackup& chosen,
                                  const std::optional<std::string>& only = std::nullopt);

// The earlier backups that some restore of `chosen` would read, be it of all buckets or of one.
std::set<const FoundBackup*> BackupsNeededBy(std::span<const FoundBackup> backups,
                                             const FoundBackup& chosen);

}  // namespace eddy::tools
