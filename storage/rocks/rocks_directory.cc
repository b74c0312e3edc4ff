#include "storage/rocks/rocks_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <string_view>
#include <system_error>

#include <fmt/core.h>
#include <rocksdb/env.h>

#include "storage/rocks/rocks_families.h"

namespace eddy::storage {

namespace {

namespace fs = std::filesystem;

// What RocksDB itself leaves in a directory whose first opening was interrupted.
bool IsLeftover(std::string_view name) {
  for (const std::string_view whole :
       {"LOCK", "LOG", "IDENTITY", "SYNCED", "SYNCED-LOGS", "lost+found"}) {
    if (name == whole) return true;
  }
  for (const std::string_view prefix : {"LOG.old.", "MANIFEST-", "OPTIONS-"}) {
    if (name.starts_with(prefix)) return true;
  }
  return name.ends_with(".dbtmp");
}

// `*found`: there is a database.
Status CheckFiles(const std::string& path, bool create, bool* found) {
  std::error_code error;
  const fs::file_status status = fs::status(path, error);
  if (status.type() == fs::file_type::not_found) {
    if (!create) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("there is no data directory {}: check the path", path));
    }
    if (fs::create_directories(path, error); error) {
      return Fail(Code::kIo,
                  fmt::format("cannot make the data directory {}: {}", path, error.message()));
    }
  } else if (status.type() != fs::file_type::directory) {
    return error ? Fail(Code::kIo, fmt::format("cannot look at the data directory {}: {}", path,
                                               error.message()))
                 : Fail(Code::kInvalidArgument,
                        fmt::format("{} is not a directory: give the data a directory of its own",
                                    path));
  }
  if (::access(path.c_str(), R_OK | W_OK | X_OK) != 0) {
    return Fail(Code::kIo, fmt::format("the data directory {} may not be read and written by this "
                                       "user: correct its owner or its mode",
                                       path));
  }

  *found = fs::exists(fs::path(path) / "CURRENT", error);
  if (*found) return {};
  fs::directory_iterator entry(path, error);
  for (; !error && entry != fs::directory_iterator(); entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name.ends_with(".log") || name.ends_with(".sst")) {
      return Fail(
          Code::kCorruption,
          fmt::format(
              "the data directory {} has lost its file CURRENT: bring it back, or start this node "
              "with an empty directory and let it copy the data from the other replicas",
              path));
    }
    if (!IsLeftover(name)) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} holds files that are not Eddy's, such as {}: give the data a "
                              "directory of its own",
                              path, name));
    }
  }
  if (error) {
    return Fail(Code::kIo,
                fmt::format("cannot list the data directory {}: {}", path, error.message()));
  }
  if (!create) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the data directory {} is empty: check the path", path));
  }
  return {};
}

Status CheckNotInUse(const std::string& path) {
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  const rocksdb::Status locked = env->LockFile(path + "/LOCK", &lock);
  if (locked.ToString().contains("while open a file")) return ToStatus(locked);
  if (!locked.ok()) {
    return Fail(Code::kConflict,
                fmt::format("the data directory {} is in use by another process: stop that one, or "
                            "give this node a directory of its own",
                            path));
  }
  if (env->UnlockFile(lock).ok()) return {};
  return Fail(Code::kIo, fmt::format("cannot unlock the data directory {}", path));
}

}  // namespace

Result<bool> CheckDirectory(const std::string& path, bool create) {
  bool found = false;
  Status usable = CheckFiles(path, create, &found);
  if (usable.has_value()) usable = CheckNotInUse(path);
  if (!usable.has_value()) return std::unexpected(usable.error());
  return found;
}

bool IsInUse(const std::string& path) {
  const int fd = ::open((path + "/LOCK").c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  const bool locked = ::fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  ::close(fd);
  return locked;
}

}  // namespace eddy::storage
