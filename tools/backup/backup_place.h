// The place where an operator keeps backups, and what the backup commands do with it. It has one of
// two layouts (docs/reference/disk-formats.md):
//
//   folder      an unencrypted local directory; each backup is a directory that RocksDB can open
//               (tools/backup/folder_place.h)
//   repository  an S3 prefix or an encrypted directory; backups share objects
//               (tools/backup/repository_place.h)
//
// In both, a backup is listed only once all of its files are durable. Writers and copies must not
// outlive their place. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/catalog/backup_marks.h"
#include "tools/backup/create/backup_check.h"
#include "tools/backup/create/backup_fetch.h"

namespace eddy::tools {

// The small files beside the nodes' directories, such as the manifest: their text by name.
using BackupDocuments = std::map<std::string, std::string>;

// A backup that is being made. It remains an interrupted backup unless Commit succeeds.
class BackupWriter {
 public:
  virtual ~BackupWriter() = default;

  // Before SinkFor: local files of finished backups are reused without being read.
  virtual void TrustStoredFiles() = 0;
  [[nodiscard]] virtual Result<std::unique_ptr<BackupSink>> SinkFor(const std::string& node) = 0;
  // Where RocksDB can open the node's files once they have arrived, if anywhere.
  virtual std::optional<std::string> DirectoryOf(const std::string& node) const = 0;
  // To be called often while files arrive.
  [[nodiscard]] virtual Status KeepAlive() = 0;
  // `documents` does not include the manifest.
  [[nodiscard]] virtual Status Commit(const BackupManifest& manifest,
                                      BackupDocuments documents) = 0;
  // What the operator should know although the backup has succeeded; usually empty.
  virtual std::string warning() const { return {}; }
};

// One backup as a local directory in the folder layout: the backup itself, or a temporary copy that
// is deleted with this object. A copy starts with the documents alone.
class LocalBackup {
 public:
  virtual ~LocalBackup() = default;

  virtual const std::string& directory() const = 0;
  // Whether Load must be called before a node's files can be read.
  virtual bool is_copy() const = 0;
  // Makes the files of these nodes available and checks their sizes and checksums. A file that is
  // damaged is a flaw; an error means that the check could not be finished.
  [[nodiscard]] virtual Result<std::vector<BackupFlaw>> Load(const std::vector<BackupNode>& nodes,
                                                             const CheckProgress& progress) = 0;
  // Frees the space of a node's copy.
  virtual void Unload(const BackupNode& node) = 0;
};

// Counts only periods that have a backup, so that a long outage expires nothing.
struct KeptPeriods {
  size_t hours = 0;
  size_t days = 0;
  size_t weeks = 0;  // from Monday on
  size_t months = 0;
};

// What `backup run` adds to the rules of pruning. It removes only backups with the service's mark.
struct Thinning {
  // The cluster's newest backup. Those of other clusters all stay, and only this one must be
  // whole.
  std::string newest_id;
  std::vector<std::string> pinned_ids = {};
  uint64_t covered_from = UINT64_MAX;  // no point in time after this Unix second is given up
  bool adopts = false;                 // the cluster's unmarked backups are thinned out too
};

struct PruneOptions {
  size_t keep = 1;  // at least 1
  bool dry_run = false;
  std::string forget = {};  // the id of a cluster whose backups are all removed
  // Hears how many of how many steps are done; false ends the pruning with kUnavailable.
  std::function<bool(uint64_t done, uint64_t total)> progress;
  KeptPeriods periods = {};
  std::optional<Thinning> thinning = {};

  // Whether nothing may be removed if this kept backup lacks a file.
  bool NeedsWhole(const BackupManifest& backup) const {
    return !thinning || thinning->newest_id == backup.id;
  }
};

// What a place knows of its backups beside their documents.
struct BackupClaims {
  BackupMarks marks = {};
  std::set<std::string> held_ids = {};    // that a restore is reading
  std::set<std::string> needed_ids = {};  // by the place itself
};

struct PruneReport {
  std::vector<std::string> kept;          // paths, oldest first
  std::vector<std::string> removed;       // likewise, interrupted backups included
  std::vector<FoundBackup> spared;        // kept only as the last good one of a cluster or bucket
  std::vector<std::string> claimed;       // paths; kept only for a pin or a restore
  std::vector<std::string> unmarked_ids;  // with thinning: the cluster's that stay without a mark
  uint64_t freed_bytes = 0;
  std::vector<std::string> warnings;
  std::vector<std::string> uncovered;  // times that can no longer be restored, in sentences
};

class BackupPlace {
 public:
  virtual ~BackupPlace() = default;

  // kInvalidArgument if a folder or bucket does not exist, or the place is encrypted and no key
  // was given, or the reverse. kDenied for a wrong key.
  [[nodiscard]] virtual Result<BackupList> List() = 0;
  // Likewise, but it may leave out the backups that a restore of this one would not read, or with
  // an empty `id`, a restore of any cluster's newest.
  [[nodiscard]] virtual Result<BackupList> ListNeeded(const std::string& /*id*/) { return List(); }
  // The path or URL that a backup with this id has.
  virtual std::string PathOf(const std::string& id) const = 0;
  [[nodiscard]] virtual Result<std::unique_ptr<LocalBackup>> Open(const FoundBackup& backup) = 0;

  // Creates the place if necessary, and keeps Prune out for as long as this object lives. kConflict
  // if another command is in the way.
  [[nodiscard]] virtual Status LockForCreate() = 0;
  // Requires LockForCreate. Files of `earlier` backups are reused; nullopt stores every file anew.
  [[nodiscard]] virtual Result<std::unique_ptr<BackupWriter>> Begin(
      const std::string& id, const std::optional<BackupList>& earlier) = 0;
  // Forgets interrupted backups, by their paths, once a later one is complete.
  [[nodiscard]] virtual Status RemovePartials(const std::vector<std::string>& partials) = 0;

  // Removes the backups that PlanPrune chooses. Removes nothing while a backup is being made
  // (kConflict), or if a backup that would stay has a damaged manifest or lacks a file
  // (kCorruption). If it is interrupted, every backup that is still listed is whole.
  [[nodiscard]] virtual Result<PruneReport> Prune(const PruneOptions& options) = 0;
  // Keeps Prune away from the backup for as long as this object lives. An error means that the
  // backup is not protected, for example because the credentials cannot write.
  [[nodiscard]] virtual Status Hold(const FoundBackup& backup) = 0;
  // For tools/backup/catalog/backup_marks.h. Only LockForCreate keeps a running Prune
  // from missing a new pin.
  virtual ObjectStore* store_of_marks() = 0;
};

// Repeats `attempt` while it fails with kConflict, for about as long as a round of thinning takes.
[[nodiscard]] Status RetryWhilePlaceIsBusy(const std::function<Status()>& attempt);

WallTime WallTimeNow();
// 20260131T120000.000Z: sorts by time, and is a valid name in every file system.
std::string BackupIdAt(WallTime time);
// Of a backup or an interrupted one.
std::string BackupIdIn(const std::string& path);
// Whether `name` is such an id.
bool IsBackupId(std::string_view name);
// Whether the cluster lacked the keys of lost replicas when it was backed up.
bool FollowsLoss(const BackupManifest& backup);
// In BackupManifest::without: a restore had begun and not ended.
inline constexpr const char* kRestOfRestore = "the rest of an unfinished restore";
bool IsWithinRestore(const BackupManifest& backup);
// Whether its manifest is known to be damaged, rather than out of reach.
bool HasDamagedManifest(const FoundBackup& backup);

struct PrunePlan {
  BackupList kept;
  BackupList removed;
  // As in PruneReport.
  std::vector<FoundBackup> spared;
  std::vector<std::string> claimed;
  std::vector<std::string> unmarked_ids;
  std::vector<std::string> warnings;

  PruneReport Report() const;
};
// Keeps the newest `keep` backups, the first complete one (or else the first) of each kept period,
// and of each cluster the newest backup, the newest complete one, the newest before a loss and the
// newest outside a restore. With those it keeps the last good backup of each bucket that they do
// not cover. Pinned and held backups always stay.
// Except when thinning, it keeps interrupted backups that are newer than all others, because the
// next `create` reuses their files. Backups that were renamed are in neither part, nor are those
// that stay with an unreadable manifest. Only one that has arrived whole and is damaged is ever
// removed, and not by thinning; kCorruption if that is one of the newest. kWrongCluster if any has
// a newer format.
[[nodiscard]] Result<PrunePlan> PlanPrune(const BackupList& list, const PruneOptions& options,
                                          const BackupClaims& claims);
// Why nothing is pruned when a backup that would stay lacks this file.
std::unexpected<Error> KeptBackupIsDamaged(const FoundBackup& backup, const std::string& file);

}  // namespace eddy::tools
