// The times that a list of backups covers, according to their manifests. Times are Unix seconds.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "tools/backup/backup_folder.h"

namespace eddy::tools {

// At most one of the names is given. Without any: all that have a history.
struct RewindTarget {
  std::string bucket = {};
  std::string table = {};

  bool is_all() const { return bucket.empty() && table.empty(); }
  std::string Label() const;
};

// The earliest backup that covers the time, for as many of the target's buckets as any.
// Failing that, the earliest in which some node reaches
// it, because the others may have joined later. Null if there is neither. For a table that was
// created again, a backup that covers all tables of that name comes first.
const FoundBackup* ChooseBackupAt(std::span<const FoundBackup> backups, const RewindTarget& target,
                                  uint64_t second);
std::optional<uint64_t> NearestCoveredTime(std::span<const FoundBackup> backups,
                                           const RewindTarget& target, uint64_t second);

// For `backup list`: each bucket's periods in all backups, and the seconds with the most deletes.
std::vector<std::string> DescribeCoverage(std::span<const FoundBackup> backups);
nlohmann::ordered_json CoverageObject(const BackupManifest& manifest);
// Whether the backup covers some time from the second `from` on that the others do not.
bool CoversMore(const FoundBackup& backup, std::span<const FoundBackup> others, uint64_t from);
// One sentence for each period that only `removed` covers.
std::vector<std::string> DescribeLostCoverage(const BackupList& removed,
                                              std::span<const FoundBackup> kept);

}  // namespace eddy::tools
