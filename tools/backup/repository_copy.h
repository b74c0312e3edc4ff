// A temporary local copy of a repository's backup, decrypted, because RocksDB reads plain files.
// Only its owner can read it. It is deleted with its object, or by the next copy in the same work
// directory if its process was killed.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/repository.h"

namespace eddy::tools {

// `repository` must outlive the copy.
[[nodiscard]] Result<std::unique_ptr<LocalBackup>> MakeRepositoryCopy(
    Repository* repository, const BackupDocuments& documents, const std::string& work_directory);

}  // namespace eddy::tools
