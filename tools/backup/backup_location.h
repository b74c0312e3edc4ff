// The command-line options that say where backups are kept, and the place that they open.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/place_memory.h"
#include "tools/backup/transfer/kept_download.h"
#include "tools/ctl/verb.h"

namespace eddy::tools {

struct BackupLocation {
  std::string path;  // a directory or an s3:// URL
  std::string key_file;
  std::string s3_endpoint;
  std::chrono::seconds s3_timeout{30};
  std::string s3_profile;
  std::string s3_sse;
  std::string s3_sse_kms_key_id;
  bool s3_deleted = false;
  std::optional<uint64_t> s3_as_of;  // a Unix second
  std::string lease_holder;          // as for StoreLease
  std::string work_directory;        // empty: $TMPDIR or /var/tmp
  // Shared by all copies of this location, and the places that they open.
  std::shared_ptr<PlaceMemory> memory = std::make_shared<PlaceMemory>();
  std::shared_ptr<KeptDownload> download;  // not null in a restore

  // The words that name the same place in another command, quoted for a shell.
  std::string Words() const;
  std::string WorkDirectory() const;
};

// Adds the argument DIR, described by `about`, and the options for S3 and encryption.
void AddLocationOptions(Verb verb, const std::string& about, BackupLocation* location);
// For commands that write to the place.
void AddUploadOptions(Verb verb, BackupLocation* location);
// For commands that change nothing in the place.
void AddDeletedObjectsOption(Verb verb, BackupLocation* location);
// For commands that read the files of a backup.
void AddWorkDirectoryOption(Verb verb, BackupLocation* location);

// Reads the key file and the AWS_* variables, but creates and sends nothing. kInvalidArgument for a
// URL that is not s3://, and for options that do not fit the place.
[[nodiscard]] Result<std::unique_ptr<BackupPlace>> OpenBackupPlace(const BackupLocation& location);

// The backup with this id, or the newest if `id` is empty. kInvalidArgument when there is none;
// otherwise, what is wrong with its manifest.
[[nodiscard]] Result<FoundBackup> ChooseBackup(const BackupLocation& location,
                                               const BackupList& list, const std::string& id);

}  // namespace eddy::tools
