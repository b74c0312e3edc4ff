#include "storage/rocks/wal/rocks_log_sizes.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <mutex>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/core.h>
#include <rocksdb/db.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_warning_log.h"

namespace eddy::storage {

namespace {

// Reports how many bytes each successful sync has covered. One thread appends while another syncs.
class MeasuredLog final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  MeasuredLog(std::unique_ptr<rocksdb::FSWritableFile> file, std::function<void(uint64_t)> on_sync)
      : FSWritableFileOwnerWrapper(std::move(file)), on_sync_(std::move(on_sync)) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Append(data, options, debug);
    if (status.ok()) appended_bytes_ += data.size();
    return status;
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    const uint64_t covered = appended_bytes_;
    rocksdb::IOStatus status = target()->Sync(options, debug);
    if (status.ok()) on_sync_(covered);
    return status;
  }

 private:
  const std::function<void(uint64_t)> on_sync_;
  std::atomic<uint64_t> appended_bytes_{0};
};

class LogSizesFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit LogSizesFileSystem(std::string directory)
      : FileSystemWrapper(Default()), directory_(std::move(directory)) {}

  const char* Name() const override { return "LogSizesFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    const std::optional<uint64_t> number = NumberOfLog(path);
    if (!status.ok() || !number) return status;
    *file = std::make_unique<MeasuredLog>(
        std::move(*file), [this, number](uint64_t bytes) { NoteSync(*number, bytes); });
    const std::scoped_lock lock(mutex_);
    newest_ = *number;
    WriteSizes();
    return status;
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (const std::optional<uint64_t> number = NumberOfLog(path)) {
      const std::scoped_lock lock(mutex_);
      if (synced_bytes_.erase(*number) > 0) WriteSizes();
    }
    return target()->DeleteFile(path, options, debug);
  }

 private:
  // nullopt for other files, and for the logs that a checkpoint copies into its own directory.
  std::optional<uint64_t> NumberOfLog(const std::filesystem::path& path) const {
    if (path.extension() != ".log" || path != std::filesystem::path(directory_) / path.filename()) {
      return std::nullopt;
    }
    const std::string name = path.stem().string();
    uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    return number;
  }

  void NoteSync(uint64_t number, uint64_t bytes) {
    const std::scoped_lock lock(mutex_);
    uint64_t& synced = synced_bytes_[number];
    if (bytes <= synced) return;
    synced = bytes;
    if (number != newest_) WriteSizes();
  }

  // In place, so that it needs no free space. After a failure the file is behind, which is allowed.
  void WriteSizes() const {
    std::string entries;
    for (const auto& [number, bytes] : synced_bytes_) {
      if (number == newest_) continue;
      AppendU64(&entries, number);
      AppendU64(&entries, bytes);
    }
    std::string contents;
    AppendBytes(&contents, entries);
    AppendU64(&contents, Hash64(entries));
    const int fd = ::open(LogSizesPath(directory_).c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0644);
    if (fd < 0) return;
    [[maybe_unused]] const ssize_t written = ::write(fd, contents.data(), contents.size());
    ::close(fd);
  }

  const std::string directory_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::map<uint64_t, uint64_t> synced_bytes_;  // by the log's number
  uint64_t newest_ = 0;
};

// Opens only RocksDB's own, empty column family, so that corrupt tables and logs do not matter.
Result<uint64_t> OldestNeededLog(const std::string& directory) {
  rocksdb::Options options;
  options.info_log = std::make_shared<RocksSilentLog>();
  options.paranoid_checks = false;
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
  // Without a limit RocksDB first tries another kind of opening, for fully compacted databases.
  options.max_open_files = 64;
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status = rocksdb::DB::OpenForReadOnly(options, directory, &opened);
  if (!status.ok()) return std::unexpected(ToError(status));
  const std::unique_ptr<rocksdb::DB> db(opened);
  uint64_t number = 0;
  CHECK(db->GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &number));
  return number;
}

}  // namespace

std::string LogSizesPath(const std::string& directory) { return directory + "/SYNCED-LOGS"; }

std::shared_ptr<rocksdb::FileSystem> MakeLogSizesFileSystem(const std::string& directory) {
  return std::make_shared<LogSizesFileSystem>(directory);
}

Result<bool> IsOlderLogCutShort(const std::string& directory) {
  std::ifstream file(LogSizesPath(directory), std::ios::binary);
  const std::string contents{std::istreambuf_iterator<char>(file), {}};
  ByteReader reader(contents);
  const std::string_view entries = reader.Bytes();
  const uint64_t checksum = reader.U64();
  if (!reader.ok() || checksum != Hash64(entries)) return false;

  uint64_t newest_short = 0;
  for (ByteReader entry(entries); entry.ok() && !entry.AtEnd();) {
    const uint64_t number = entry.U64();
    const uint64_t synced = entry.U64();
    std::error_code missing;
    const uint64_t bytes =
        std::filesystem::file_size(fmt::format("{}/{:06}.log", directory, number), missing);
    if ((missing ? 0 : bytes) < synced) newest_short = std::max(newest_short, number);
  }
  if (newest_short == 0) return false;
  const Result<uint64_t> needed = OldestNeededLog(directory);
  if (!needed.has_value()) return std::unexpected(needed.error());
  return newest_short >= *needed;
}

}  // namespace eddy::storage
