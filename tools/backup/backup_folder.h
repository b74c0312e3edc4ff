// The directory that holds backups, and the files in it:
//
//   DIR/ID/backup.json   the manifest (tools/backup/backup_manifest.h)
//   DIR/ID/NODE/...      the files of one node's checkpoint: a RocksDB directory
//   DIR/ID.partial/...   a backup that is being made, or whose making was interrupted
//   DIR/marks/...        tools/backup/catalog/backup_marks.h
//   DIR/.lock            held by whoever makes one
//
// Each backup is whole in itself: what two have in common are hard links, so any of them may be
// deleted. Only the owner can read what is created here. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/status.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/catalog/backup_notes.h"

namespace eddy::tools {

class PlaceMemory;

inline constexpr const char* kPartialSuffix = ".partial";

// What errno says of the last call: "cannot open PATH: no such file".
std::unexpected<Error> SystemError(const std::string& what, const std::string& path);

struct FoundBackup {
  std::string path;
  Result<BackupManifest> manifest;
  // This and the tick are set by ArrangeBackups. Without a manifest, they are known only from a
  // mark.
  std::string cluster_id = {};
  BackupNotes notes = {};
  uint64_t tick = 0;  // of its cut; 0: not known
};

struct BackupList {
  std::vector<FoundBackup> backups;   // oldest first (tools/backup/catalog/backup_order.h)
  std::vector<std::string> partials;  // paths, sorted
  std::string hint = {};              // for a message, why a place that is not empty has no backup
  std::string unread_newest_id = {};  // if one backup was read, and its cluster has a later one
};

// kInvalidArgument when there is no such directory. `directory` may also be a backup itself.
// Manifests that `memory` has are not read again.
[[nodiscard]] Result<BackupList> ListBackups(const std::string& directory,
                                             PlaceMemory* memory = nullptr);

// Held while a backup is made.
class FolderLock {
 public:
  // Makes the directory where it is missing. kConflict when another process holds it; kIo,
  // kInvalidArgument when the directory cannot be used.
  [[nodiscard]] static Result<FolderLock> Take(const std::string& directory);
  FolderLock(FolderLock&& other) noexcept;
  FolderLock& operator=(FolderLock&&) = delete;
  ~FolderLock();

 private:
  explicit FolderLock(int fd) : fd_(fd) {}
  int fd_;
};

// A new file that only its owner can read.
class PrivateFile {
 public:
  // Replaces the contents of an existing file.
  [[nodiscard]] static Result<PrivateFile> Create(std::string path);
  // Keeps them.
  [[nodiscard]] static Result<PrivateFile> Open(std::string path);
  PrivateFile(PrivateFile&& other) noexcept;
  PrivateFile& operator=(PrivateFile&&) = delete;
  ~PrivateFile();

  const std::string& path() const { return path_; }
  [[nodiscard]] Status Append(std::string_view bytes);
  // Any thread.
  [[nodiscard]] Status WriteAt(uint64_t offset, std::string_view bytes);
  // Makes the contents durable, but not the name in the directory.
  [[nodiscard]] Status Sync();

 private:
  PrivateFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  int fd_;
  std::string path_;
};

// Durably creates the missing directories of `path`, for their owner only.
[[nodiscard]] Status MakePrivateDirectories(const std::string& path);

// Of a file that is read once, from its beginning. `progress` hears how many bytes more were read;
// false from it ends the reading with kUnavailable.
using ReadProgress = std::function<bool(uint64_t bytes)>;
[[nodiscard]] Result<Digest> HashFile(const std::string& path, const ReadProgress& progress);
// kInvalidArgument: there is none.
[[nodiscard]] Result<std::string> ReadWholeFile(const std::string& path, size_t bytes_max);
// `to` is the same file, or where the file system has no hard links a copy of it.
[[nodiscard]] Status LinkFile(const std::string& from, const std::string& to);

}  // namespace eddy::tools
