#include "storage/rocks/space/rocks_deletion.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>

#include "storage/rocks/durable_file.h"

namespace eddy::storage {

namespace {

// Freeing so much takes about as long as a sync.
constexpr uint64_t kDeletionStepBytes = uint64_t{1} << 20;
// Steps grow with a larger backlog, so that they keep up with any compaction.
constexpr uint64_t kDeletionStepsMax = 1024;
constexpr uint64_t kFreeBytesPerPendingByte = 16;

// The kernel grants a write lease only to the sole user of a file.
bool IsOnlyOpenHere(int fd) {
  // An open during the lease sends a signal. SIGIO would end the process, but SIGURG is ignored.
  return ::fcntl(fd, F_SETSIG, SIGURG) == 0 && ::fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
         ::fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

}  // namespace

GradualDeletion::Options GradualDeletion::OptionsFor(int open_tables_max) {
  // At most half of the descriptors that the process keeps for itself.
  return {.files_max = static_cast<size_t>(std::clamp(open_tables_max / 16, 0, 64)),
          .free_bytes_min = uint64_t{1} << 30,
          .pause = std::chrono::milliseconds(20)};
}

GradualDeletion::GradualDeletion(const std::shared_ptr<rocksdb::FileSystem>& base,
                                 const Options& options)
    : FileSystemWrapper(base), options_(options), thread_([this] { Run(); }) {}

GradualDeletion::~GradualDeletion() {
  {
    const std::scoped_lock lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
  for (const File& file : files_) ::close(file.fd);
}

rocksdb::IOStatus GradualDeletion::DeleteFile(const std::string& path,
                                              const rocksdb::IOOptions& options,
                                              rocksdb::IODebugContext* debug) {
  struct stat file{};
  const bool frees_much = ::lstat(path.c_str(), &file) == 0 && file.st_nlink == 1 &&
                          static_cast<uint64_t>(file.st_size) > kDeletionStepBytes;
  const int fd = frees_much ? ::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NONBLOCK) : -1;
  rocksdb::IOStatus status = target()->DeleteFile(path, options, debug);
  if (fd >= 0 && !(status.ok() && Adopt(path, fd))) ::close(fd);
  return status;
}

bool GradualDeletion::Adopt(const std::string& path, int fd) {
  // Without a name, the file can get no new link or reader after this check.
  struct stat file{};
  if (::fstat(fd, &file) != 0 || file.st_nlink != 0 || !IsOnlyOpenHere(fd)) return false;
  // If a power failure brought back the name of a shortened log, that would look like corruption.
  if (path.ends_with(".log") && !SyncPath(std::filesystem::path(path).parent_path())) return false;
  const auto bytes = static_cast<uint64_t>(file.st_size);
  const std::scoped_lock lock(mutex_);
  if (files_.size() >= options_.files_max || !CanSpare(fd, pending_bytes_ + bytes)) {
    ++overflows_;
    return false;
  }
  files_.push_back({fd, bytes});
  pending_bytes_ += bytes;
  wake_.notify_one();
  return true;
}

bool GradualDeletion::CanSpare(int fd, uint64_t bytes) const {
  struct statvfs disk{};
  return ::fstatvfs(fd, &disk) == 0 &&
         disk.f_bavail * disk.f_frsize >=
             std::max(options_.free_bytes_min, kFreeBytesPerPendingByte * bytes);
}

void GradualDeletion::Shrink(File* file) {
  const uint64_t step = std::max(kDeletionStepBytes, pending_bytes_ / kDeletionStepsMax);
  // A cut inside a block would make the file system write that block.
  uint64_t left = (file->bytes - std::min(step, file->bytes) + kDeletionStepBytes - 1) /
                  kDeletionStepBytes * kDeletionStepBytes;
  if (left == 0 || !CanSpare(file->fd, pending_bytes_) ||
      ::ftruncate(file->fd, static_cast<off_t>(left)) != 0) {
    ::close(file->fd);
    left = 0;
  }
  pending_bytes_ -= file->bytes - left;
  file->bytes = left;
}

void GradualDeletion::Run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    wake_.wait(lock, [this] { return stopping_ || !files_.empty(); });
    if (wake_.wait_for(lock, options_.pause, [this] { return stopping_; })) return;
    // Other threads only append, which moves no element.
    File& file = files_.front();
    lock.unlock();
    Shrink(&file);
    lock.lock();
    if (file.bytes == 0) files_.pop_front();
  }
}

}  // namespace eddy::storage
