#include "storage/rocks/wal/rocks_log_padding.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <utility>

#include <rocksdb/file_system.h>

#include "storage/rocks/wal/rocks_log_format.h"

namespace eddy::storage {

namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// A log is padded if so many syncs in a row have covered at most kSmallSyncBytes on average.
constexpr uint64_t kSyncsPerSample = 32;
constexpr uint64_t kSmallSyncBytes = 64 << 10;
// Whole blocks, because RocksDB takes a few bytes at the end of a file for a torn header.
constexpr uint64_t kPaddingBytes = 16 * kLogBlockBytes;

// The zeros behind the records of one log.
class LogPadding {
 public:
  explicit LogPadding(std::string path) : path_(std::move(path)) {}

  // `write` appends so many bytes. The lock keeps Remove from cutting them off.
  template <class Write>
  IOStatus Append(size_t bytes, const Write& write) {
    const std::scoped_lock lock(mutex_);
    IOStatus status = write();
    has_ended_ |= !status.ok();
    if (status.ok()) records_end_ += bytes;
    if (syncs_are_small_ && !has_ended_ && records_end_ >= padding_end_) Extend();
    return status;
  }

  void NoteSync() {
    const std::scoped_lock lock(mutex_);
    if (++syncs_ % kSyncsPerSample != 0) return;
    const uint64_t bytes = records_end_ - std::exchange(sample_begin_, records_end_);
    syncs_are_small_ = bytes <= kSyncsPerSample * kSmallSyncBytes;
  }

  uint64_t records_end() const {
    const std::scoped_lock lock(mutex_);
    return records_end_;
  }

  // The log gets no further padding.
  IOStatus Remove() {
    const std::scoped_lock lock(mutex_);
    has_ended_ = true;
    if (padding_end_ > records_end_ &&
        ::truncate(path_.c_str(), static_cast<off_t>(records_end_)) != 0) {
      return IOStatus::IOError("cannot truncate", path_);
    }
    return IOStatus::OK();
  }

 private:
  void Extend() {
    padding_end_ = (records_end_ / kPaddingBytes + 1) * kPaddingBytes;
    // Never written, so all its pages are the kernel's one page of zeros.
    static std::array<char, kPaddingBytes> all_zeros;
    const std::span<const char> zeros(all_zeros.data(), padding_end_ - records_end_);
    const int fd = ::open(path_.c_str(), O_WRONLY | O_CLOEXEC);
    // The log works without padding, and a failing disk shows in its own writes and syncs.
    has_ended_ = fd < 0 || ::pwrite(fd, zeros.data(), zeros.size(),
                                    static_cast<off_t>(records_end_)) != std::ssize(zeros);
    if (fd >= 0) ::close(fd);
  }

  const std::string path_;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  uint64_t records_end_ = 0;
  uint64_t padding_end_ = 0;
  uint64_t syncs_ = 0;
  uint64_t sample_begin_ = 0;
  bool syncs_are_small_ = false;
  bool has_ended_ = false;
};

// RocksDB's own file writes at its descriptor's offset, not at the end of the file.
class PaddedLog final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  PaddedLog(std::unique_ptr<FSWritableFile> file, std::shared_ptr<LogPadding> padding)
      : FSWritableFileOwnerWrapper(std::move(file)), padding_(std::move(padding)) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    return padding_->Append(data.size(), [&] { return target()->Append(data, options, debug); });
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*checksum*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    padding_->NoteSync();
    return target()->Sync(options, debug);
  }

 private:
  const std::shared_ptr<LogPadding> padding_;
};

class LogPaddingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit LogPaddingFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base)
      : FileSystemWrapper(base) {}

  const char* Name() const override { return "LogPaddingFileSystem"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (!status.ok() || !path.ends_with(".log")) return status;
    const auto padding = std::make_shared<LogPadding>(path);
    *file = std::make_unique<PaddedLog>(std::move(*file), padding);
    const std::scoped_lock lock(mutex_);
    std::erase_if(logs_, [](const auto& log) { return log.second.expired(); });
    // Unlogged writes leave gaps between the rows of two logs. Behind zeros, such a gap would look
    // like lost records (storage/rocks/wal/rocks_log_check.h).
    for (const auto& [name, log] : logs_) {
      if (const auto older = log.lock()) older->Remove().PermitUncheckedError();
    }
    logs_[path] = padding;
    return status;
  }

  // A checkpoint copies so many bytes of the newest log, whose padding is being overwritten.
  IOStatus GetFileSize(const std::string& path, const IOOptions& options, uint64_t* bytes,
                       IODebugContext* debug) override {
    const auto padding = PaddingOf(path);
    IOStatus status = target()->GetFileSize(path, options, bytes, debug);
    if (status.ok() && padding != nullptr) *bytes = std::min(*bytes, padding->records_end());
    return status;
  }

  // It links the older logs, which must not shrink when RocksDB closes them later.
  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    if (const auto padding = PaddingOf(from)) {
      if (IOStatus removed = padding->Remove(); !removed.ok()) return removed;
    }
    return target()->LinkFile(from, to, options, debug);
  }

 private:
  // Null unless it is an open log.
  std::shared_ptr<LogPadding> PaddingOf(const std::string& path) {
    const std::scoped_lock lock(mutex_);
    const auto found = logs_.find(path);
    return found == logs_.end() ? nullptr : found->second.lock();
  }

  std::mutex mutex_;
  // Paths are equal however many slashes RocksDB has put in. Guarded by mutex_.
  std::map<std::filesystem::path, std::weak_ptr<LogPadding>> logs_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> MakeLogPaddingEnv(const std::shared_ptr<rocksdb::FileSystem>& base) {
  return rocksdb::NewCompositeEnv(std::make_shared<LogPaddingFileSystem>(base));
}

}  // namespace eddy::storage
