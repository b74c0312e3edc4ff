// The marks that decide which backups may be deleted. Each is an empty object, marks/ID.KIND, so
// one listing finds them all, and older versions ignore them. One thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/status.h"
#include "tools/backup/store/object_store.h"

namespace eddy::tools {

enum class BackupMark : uint8_t {
  kService,  // `backup run` has made or adopted the backup, and may thin it out
  kPin,      // nothing removes the backup
};

// The marks of a place, as they were listed once.
class BackupMarks {
 public:
  [[nodiscard]] static Result<BackupMarks> List(ObjectStore* store);

  bool Has(const std::string& id, BackupMark mark) const;
  // After the backup has been removed. A mark that stays behind does no harm.
  void Forget(ObjectStore* store, const std::string& id) const;

 private:
  std::set<std::string> names_;
};

// Both succeed if nothing has to change.
[[nodiscard]] Status SetBackupMark(ObjectStore* store, const std::string& id, BackupMark mark);
[[nodiscard]] Status ClearBackupMark(ObjectStore* store, const std::string& id, BackupMark mark);

}  // namespace eddy::tools
