// This node's record of the cluster's backups (server/insight/settings/backup_record.h), and the
// file that keeps it across restarts. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "server/insight/settings/backup_record.h"
#include "wire/hello.h"

namespace eddy::server {

class Inspector;

class LastBackup {
 public:
  // Starts empty if the file is missing or damaged. Without a directory, it keeps no file.
  explicit LastBackup(const std::string& directory);

  // `news` is by this node's clock.
  void Note(insight::BackupRecord news, WallTime now);
  // Has that thread write the file, if it is outdated. This object outlives the thread.
  void WriteOn(Inspector* thread, WallTime now);

  insight::BackupView View(WallTime now) const { return {record_, now}; }
  std::vector<wire::Counter> Gauges(WallTime now) const;
  // The part of /metrics that has labels.
  std::string BucketMetrics(WallTime now, bool with_names) const;

 private:
  const std::string path_;
  insight::BackupRecord record_;
  insight::BackupRecord stored_;
  bool is_writing_ = false;
};

}  // namespace eddy::server
