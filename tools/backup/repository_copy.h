// A temporary local copy of a repository's backup, decrypted, because RocksDB reads plain files.
// Only its owner can read it. It is deleted with its object, or by the next copy in the same work
// directory if its process was killed.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/repository.h"
#include "tools/backup/transfer/kept_download.h"

namespace eddy::tools {

// `repository` and `kept` must outlive the copy. Unless `kept` is null, the files are downloaded
// there, and the copy borrows them.
[[nodiscard]] Result<std::unique_ptr<LocalBackup>> MakeRepositoryCopy(
    Repository* repository, const BackupDocuments& documents, const std::string& work_directory,
    KeptDownload* kept);

}  // namespace eddy::tools
