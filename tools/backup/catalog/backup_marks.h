// What a place knows of its backups without reading them. Only the names of these objects matter,
// so one listing finds them all, and older versions ignore those that they do not know:
//
//   marks/ID.pin, marks/ID.service    decide which backups may be deleted
//   marks/ID.of-CLUSTER-TICK          whose backup it is, and its place in that cluster's order
//   marks/damaged/NODE_ID/FILE        the stored copy of this file must not be reused
//
// One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/create/backup_check.h"
#include "tools/backup/store/object_store.h"

namespace eddy::tools {

enum class BackupMark : uint8_t {
  kService,  // `backup run` has made or adopted the backup, and may thin it out
  kPin,      // nothing removes the backup
};

struct BackupOrigin {
  std::string cluster_id;
  uint64_t tick = 0;
};

// The marks of a place, as they were listed once.
class BackupMarks {
 public:
  [[nodiscard]] static Result<BackupMarks> List(ObjectStore* store);

  bool Has(const std::string& id, BackupMark mark) const;
  std::optional<BackupOrigin> OriginOf(const std::string& id) const;
  std::set<std::string> DamagedFilesOf(NodeId node) const;
  // After `backup` has stored those files anew.
  void ForgetDamage(ObjectStore* store, const BackupManifest& backup) const;
  // After the backup has been removed. A mark that stays behind does no harm.
  void Forget(ObjectStore* store, const std::string& id) const;

 private:
  // What follows the prefix in the names that have it.
  std::set<std::string> NamesAfter(const std::string& prefix) const;

  std::set<std::string> names_;
};

// Both succeed if nothing has to change.
[[nodiscard]] Status SetBackupMark(ObjectStore* store, const std::string& id, BackupMark mark);
[[nodiscard]] Status ClearBackupMark(ObjectStore* store, const std::string& id, BackupMark mark);

std::string ObjectOfOrigin(const std::string& id, const BackupOrigin& origin);
// Marks the files among the flaws of this backup.
[[nodiscard]] Status MarkDamagedFiles(ObjectStore* store, const BackupManifest& backup,
                                      const std::vector<BackupFlaw>& flaws);

}  // namespace eddy::tools
