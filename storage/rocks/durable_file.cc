#include "storage/rocks/durable_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include <fmt/core.h>

namespace eddy::storage {

namespace {

Status FileFailure(std::string_view action, const std::string& path) {
  return Fail(Code::kIo, fmt::format("cannot {} {}: {}", action, path, std::strerror(errno)));
}

}  // namespace

Status SyncPath(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  Status synced = fd >= 0 && ::fsync(fd) == 0 ? Status() : FileFailure("sync", path);
  if (fd >= 0) ::close(fd);
  return synced;
}

Status WriteFileDurably(const std::string& path, std::string_view bytes, mode_t mode) {
  const std::string half = path + ".half";
  ::unlink(half.c_str());
  const int fd = ::open(half.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (fd < 0) return FileFailure("write", path);
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) break;
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  const bool done =
      bytes.empty() && ::fsync(fd) == 0 && std::rename(half.c_str(), path.c_str()) == 0;
  Status status = done ? SyncPath(std::filesystem::path(path).replace_filename("."))
                       : FileFailure("write", path);
  ::close(fd);
  if (!done) ::unlink(half.c_str());
  return status;
}

}  // namespace eddy::storage
