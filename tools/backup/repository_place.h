// Backups in a repository (tools/backup/repository.h). Files stream from the nodes into objects
// without touching the local disk, and an object that is already there is not sent again, which
// makes a backup incremental and lets it continue an interrupted one.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/time.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/place_memory.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/store/object_store.h"
#include "tools/backup/transfer/kept_download.h"

namespace eddy::tools {

struct RepositoryOptions {
  std::optional<BackupKey> key;
  std::string work_directory;  // for temporary copies
  std::function<WallTime()> now;
  // Not empty if the operator has named one backup instead of the repository.
  std::string only_id = {};
  std::string lease_holder = {};  // as for StoreLease
  std::shared_ptr<PlaceMemory> memory = std::make_shared<PlaceMemory>();
  std::shared_ptr<KeptDownload> download = {};  // null: each copy downloads everything
};

std::unique_ptr<BackupPlace> OpenRepositoryPlace(std::unique_ptr<ObjectStore> store,
                                                 RepositoryOptions options);

}  // namespace eddy::tools
