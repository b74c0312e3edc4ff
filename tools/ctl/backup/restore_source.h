// What a restore reads: a backup, or copies of the nodes' data directories where there is none.
// Buckets that the backup does not cover come from earlier ones
// (tools/backup/catalog/bucket_sources.h). Call List, Find, Verify and Open in this order.
// One thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/bucket_choice.h"
#include "base/status.h"
#include "ring/layout_history.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/catalog/bucket_sources.h"
#include "tools/backup/copied_directories.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/backup/restore_time.h"
#include "tools/ctl/command.h"
#include "tools/ctl/command_again.h"
#include "wire/hello.h"

namespace eddy::tools {

class RestoreSource {
 public:
  // Borrows both.
  RestoreSource(const Output& output, const RestoreFlags& flags)
      : output_(output), flags_(flags), time_(output, flags) {}

  [[nodiscard]] Result<BackupList> List();
  // Chooses among these backups of the list.
  [[nodiscard]] Status Find(BackupList candidates);
  // Fetches and checks the files. Returns an exit code if the restore must end.
  std::optional<ExitCode> Verify();
  [[nodiscard]] Status Open();
  // With --at alone: after `why` has ruled out the chosen backup, finds the next one that covers
  // the time. Verify and Open must then be repeated.
  bool FindAnother(const std::string& why);

  // The one reader, moved to the first record at or after `token`.
  BackupReader& ReadFrom(uint64_t token);
  const BackupReader& reader() const { return *reader_; }
  // `current`, the cluster's settings, fills in what an old backup or a copy lacks.
  SettingValues Settings(const SettingValues& current);
  // kInvalidArgument if the bucket of --bucket is not built in, and has neither properties in
  // `settings` nor records.
  [[nodiscard]] Status CheckBucket(const SettingValues& settings);

  // Whether this is the cluster that was backed up.
  bool IsOf(const GlobalOptions& global, const wire::NodeStatus& status) const;
  // Whether so many machines are missing that all copies of an acknowledged write of the chosen
  // buckets may be.
  bool LacksMachines(const BucketSettings& buckets) const;
  // The command line for the same backup and time, even when it is typed later.
  CommandAgain Again() const;
  std::optional<uint64_t> RowCount() const;
  const RestoreTime& time() const { return time_; }

  // A backup from before the chosen one, and the buckets that it supplies.
  struct Earlier {
    FoundBackup backup;
    std::vector<std::string> buckets;
    std::unique_ptr<LocalBackup> local;
  };
  const std::vector<Earlier>& earlier() const { return earlier_; }
  // By the id of a later backup than their source: the linearizable buckets of which it has newer
  // keys. They are not merged, because that could split transactions.
  const std::map<std::string, std::set<std::string>>& left_behind() const { return left_behind_; }
  // No data is older than this. Copied directories do not tell, so they give the epoch.
  WallTime OldestMoment() const;
  uint64_t settings_version() const { return stored_.version; }
  // The chosen buckets that no backup covers, if the backup's notes tell.
  const std::vector<std::string>& uncovered() const { return uncovered_; }
  // What a cluster that is restored from it descends from. Empty for copied directories.
  ClusterAncestors Ancestors() const;
  const std::string& cluster_id() const { return cluster_id_; }

  // Differs between any two sources.
  std::string id() const;
  const std::string& path() const { return path_; }
  const std::string& cluster() const { return cluster_; }
  // Members of which there is no directory.
  const std::vector<std::string>& missing() const { return missing_; }
  // The command line for an earlier backup, if this one was made after a loss.
  const std::string& command_before_loss() const { return command_before_loss_; }
  bool is_damaged() const { return reader_->flaw_count() > 0 || damaged_parts_ > 0; }

 private:
  Status TakeChosen();
  Status TakeCopies(const CopiedCluster& copies);
  // Says so if the backup cannot be protected.
  void Hold(const FoundBackup& backup);
  // Prints the flaws, and returns the first.
  Result<std::optional<BackupFlaw>> Load(const BackupManifest& manifest, LocalBackup* local) const;
  // Keeps the newest in `*newest`.
  Status ReadSettings(const std::string& name, storage::Engine* engine, StoredSettings* newest);
  Result<std::vector<BackupReader::Directory>> OpenAtBackup(
      const std::vector<CopiedDirectory>& nodes, const BackupManifest& backup,
      StoredSettings* settings);
  // Adds the directories of the earlier backups, and divides the buckets among all.
  Status AddEarlierBackups(std::vector<BackupReader::Directory>* directories);
  // `covers`: the backup covers its buckets, so the linearizable ones come from it too.
  Status AddEarlier(const BucketSources::Earlier& source, bool covers,
                    std::vector<BackupReader::Directory>* directories);
  bool IsEventual(const std::string& bucket) const;
  // Limits the directories to these buckets, as the notes list them.
  void Restrict(const BucketChoice& buckets, std::span<BackupReader::Directory> directories) const;
  Status FindLeftBehind(const BackupManifest& later, const LocalBackup& local);
  void SayEarlier(const FoundBackup& newest, const FoundBackup& earlier,
                  const std::vector<std::string>& buckets) const;
  Result<std::vector<BackupReader::Directory>> OpenPast();

  const Output& output_;
  const RestoreFlags& flags_;
  RestoreTime time_;
  std::string path_;
  std::unique_ptr<BackupPlace> place_;
  std::unique_ptr<LocalBackup> local_;      // none for copied directories
  std::optional<BackupManifest> manifest_;  // none for copied directories
  std::string cluster_;
  std::vector<CopiedDirectory> directories_;
  BucketSettings buckets_;  // unknown for an old backup
  std::vector<std::string> missing_;
  std::string cluster_id_;
  BackupNotes notes_;
  std::map<std::string, std::string> newest_ids_;  // in the place, by cluster
  std::vector<Earlier> earlier_;
  std::vector<std::string> uncovered_;
  BucketChoice unmerged_;        // the linearizable buckets that come from an earlier backup
  std::vector<size_t> partial_;  // those of earlier_ that do not cover their buckets
  std::map<std::string, std::set<std::string>> left_behind_;
  bool is_unprotected_ = false;
  StoredSettings stored_;
  std::optional<ring::LayoutHistory> layouts_;  // the newest that a node has stored
  BackupList candidates_;                       // those that have not been ruled out
  size_t ruled_out_ = 0;
  std::string command_before_loss_;
  uint64_t damaged_parts_ = 0;  // logs and directories
  std::optional<BackupReader> reader_;
};

}  // namespace eddy::tools
