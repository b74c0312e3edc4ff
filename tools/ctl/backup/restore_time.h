// The moment to which a restore returns: the time of --at, or else the backup's own tick. Owns the
// temporary files of rewound checkpoints, so it must outlive their engines. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "storage/features/undo/rewound_engine.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/covered_times.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/backup/work_folder.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/progress.h"

namespace eddy::tools {

class RestoreTime {
 public:
  // Borrows both.
  RestoreTime(const Output& output, const RestoreFlags& flags) : output_(output), flags_(flags) {}

  // With --at, kConflict if no backup covers the time, or those of several clusters do.
  [[nodiscard]] Result<FoundBackup> Choose(const BackupList& list);

  // Opens a node's directory at its backup's own tick, if that has a history.
  [[nodiscard]] Result<std::unique_ptr<storage::Engine>> OpenAtBackup(const std::string& path,
                                                                      const BackupManifest& backup);

  struct Past {
    std::vector<BackupReader::Directory> directories;
    StoredSettings settings;
    std::vector<std::string> missing;
  };
  // Opens the chosen backup, which is in `directory`, at the time of --at. `configured` applies if
  // no settings were stored then. kConflict if too few nodes reach the time.
  [[nodiscard]] Result<Past> OpenPast(const std::string& directory,
                                      const BucketSettings& configured);
  // nullopt for copied directories.
  std::optional<WallTime> Moment() const;
  // With --at, those that the manifest names. LeavesOut treats all others like the empty name.
  std::vector<std::string> BucketsWithHistory() const;
  // Whether --at skips this bucket, which the flags do not name, for lack of a history.
  bool LeavesOut(std::string_view bucket) const;
  // After OpenPast: the labels of those among them whose history begins later.
  const std::vector<std::string>& left_out() const { return left_out_; }

 private:
  // Removes the tables that are left out, and says what is restored.
  void KeepOnlyRewound(SettingValues* settings);
  RewindTarget target() const { return {.bucket = flags_.bucket, .table = flags_.table}; }
  // As storage::RewindOptions::is_wanted.
  bool NeedsRow(std::string_view key) const;
  storage::RewindOptions OptionsFor(uint64_t tick, Progress* progress);
  Result<std::unique_ptr<storage::Engine>> MakeScratch();
  // The stored buckets that the flags choose.
  Result<std::vector<std::string>> ChosenBuckets(const SettingValues& settings) const;
  // `later` is the next time that the chosen backup covers.
  std::unexpected<Error> Refuse(const std::string& why, std::optional<uint64_t> later) const;

  const Output& output_;
  const RestoreFlags& flags_;
  uint64_t at_ = 0;
  uint64_t tick_ = 0;  // of at_
  BackupManifest chosen_;
  BackupHistory history_;            // with --at: of the chosen one
  std::vector<FoundBackup> others_;  // with --at: all but the chosen one
  std::vector<std::string> left_out_;
  std::vector<std::unique_ptr<WorkFolder>> scratch_;
};

}  // namespace eddy::tools
