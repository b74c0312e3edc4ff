#include "storage/rocks/rocks_table_files.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace eddy::storage {

namespace {

// RocksDB does not say when a table is open. It needs fewer reads than this for it.
constexpr int kReadsOfOpeningMax = 16;

// In the form of RocksDB's own errors, by which IsRot recognises damage.
rocksdb::IOStatus TableFileError(const std::string& action, int error) {
  return error == ENOENT ? rocksdb::IOStatus::PathNotFound(action, std::strerror(error))
                         : rocksdb::IOStatus::IOError(action, std::strerror(error));
}

// Repeats a system call that a signal has interrupted. It is counted in `calls`, unless that is
// null, for as long as it lasts.
template <class Call>
auto CallCounted(std::atomic<int>* calls, const Call& call) {
  if (calls != nullptr) ++*calls;
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  if (calls != nullptr) --*calls;
  return result;
}

}  // namespace

// It replaces RocksDB's own class, which hides its descriptor.
class TableFiles::File final : public rocksdb::FSRandomAccessFile {
 public:
  File(TableFiles* files, std::string path, int fd)
      : files_(*files), path_(std::move(path)), fd_(fd) {}
  ~File() override { ::close(fd_); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  rocksdb::IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& /*options*/,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* /*debug*/) const override {
    *result = rocksdb::Slice(scratch, 0);
    if (files_.MustNotWait()) return ReadCached(offset, bytes, result, scratch);
    std::atomic<int>* const calls = CountIfOpening();
    size_t done = 0;
    while (done < bytes) {
      const ssize_t got = CallCounted(calls, [&] {
        return ::pread(fd_, scratch + done, bytes - done, static_cast<off_t>(offset + done));
      });
      if (got < 0) return ErrorAt(offset, errno);
      if (got == 0) break;
      done += static_cast<size_t>(got);
    }
    *result = rocksdb::Slice(scratch, done);
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus Prefetch(uint64_t offset, size_t bytes, const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    if (files_.MustNotWait()) return files_.Refuse();
    const ssize_t result = CallCounted(
        CountIfOpening(), [&] { return ::readahead(fd_, static_cast<off_t>(offset), bytes); });
    return result < 0 ? ErrorAt(offset, errno) : rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    const int advice = pattern == kRandom       ? POSIX_FADV_RANDOM
                       : pattern == kSequential ? POSIX_FADV_SEQUENTIAL
                                                : POSIX_FADV_NORMAL;
    ::posix_fadvise(fd_, 0, 0, advice);
  }

 private:
  // Any failure is a refusal, also that of a file system without RWF_NOWAIT. If it has another
  // cause, the reader thread will meet and report that.
  rocksdb::IOStatus ReadCached(uint64_t offset, size_t bytes, rocksdb::Slice* result,
                               char* scratch) const {
    const iovec into{.iov_base = scratch, .iov_len = bytes};
    if (bytes > kBlockBytesMax || ::preadv2(fd_, &into, 1, static_cast<off_t>(offset),
                                            RWF_NOWAIT) != static_cast<ssize_t>(bytes)) {
      return files_.Refuse();
    }
    files_.bytes_read_without_waiting_ += bytes;
    *result = rocksdb::Slice(scratch, bytes);
    return rocksdb::IOStatus::OK();
  }

  std::atomic<int>* CountIfOpening() const {
    if (reads_ >= kReadsOfOpeningMax) return nullptr;
    ++reads_;
    return &files_.opening_calls_;
  }

  rocksdb::IOStatus ErrorAt(uint64_t offset, int error) const {
    return TableFileError("cannot read " + path_ + " at offset " + std::to_string(offset), error);
  }

  TableFiles& files_;
  const std::string path_;
  const int fd_;
  mutable std::atomic<int> reads_{0};  // up to about kReadsOfOpeningMax
};

rocksdb::IOStatus TableFiles::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* debug) {
  if (MustNotWait()) return Refuse();
  if (!path.ends_with(".sst")) return target()->NewRandomAccessFile(path, options, file, debug);
  const int fd =
      CallCounted(&opening_calls_, [&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC); });
  if (fd < 0) {
    const int error = errno;
    return TableFileError("cannot open " + path, error);
  }
  // Updating the time of access can wait for the file system's journal. Only the owner may ask.
  ::fcntl(fd, F_SETFL, O_NOATIME);
  *file = std::make_unique<File>(this, path, fd);
  return rocksdb::IOStatus::OK();
}

rocksdb::IOStatus TableFiles::NewWritableFile(const std::string& path,
                                              const rocksdb::FileOptions& options,
                                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                                              rocksdb::IODebugContext* debug) {
  rocksdb::FileOptions changed = options;
  if (path.ends_with(".sst")) changed.allow_fallocate = false;
  return target()->NewWritableFile(path, changed, file, debug);
}

bool TableFiles::ReadWithoutWaiting(const std::function<void()>& read) {
  if (opening_calls_ > 0) return false;
  has_refused_ = false;
  impatient_thread_ = std::this_thread::get_id();
  read();
  impatient_thread_ = std::thread::id();
  return !has_refused_;
}

rocksdb::IOStatus TableFiles::Refuse() {
  has_refused_ = true;
  return rocksdb::IOStatus::Busy("the read would wait for the disk");
}

}  // namespace eddy::storage
