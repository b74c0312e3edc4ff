// Brings files of a repository to the local disk, in pieces that several threads fetch and decrypt.
//
// While a file is incomplete, PATH.pieces has a byte for each of its segments, which is set once
// the segment is written. So a later download continues with the missing ones. Nothing is synced,
// because every file must pass its checksum in the end, and is otherwise fetched again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/create/backup_check.h"
#include "tools/backup/repository.h"

namespace eddy::tools {

struct WantedFile {
  std::string node;
  BackupFile file;
  std::string path;                       // local; it may hold the file already, or a part of it
  std::optional<FileCipher> cipher = {};  // with which it is stored there
};

// Returns the files that are damaged in the store, or that it refuses to send; what could be read
// of them is at their paths. Each of those gets a second attempt if `retries`. Requires
// Repository::Has for each. `progress` is called on this thread.
[[nodiscard]] Result<std::vector<BackupFlaw>> DownloadFiles(Repository* repository,
                                                            std::vector<WantedFile> files,
                                                            bool retries,
                                                            const CheckProgress& progress);

// Encrypts a plain file in place, or decrypts an encrypted one.
[[nodiscard]] Status ApplyCipherToFile(const FileCipher& cipher, const std::string& path);

// The disk space that a complete or incomplete file takes.
uint64_t DownloadedBytesAt(const std::string& path);

}  // namespace eddy::tools
