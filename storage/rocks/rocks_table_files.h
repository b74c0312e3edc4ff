// The file system through which RocksDB reads and writes its tables. It lets the event loop read
// blocks that the kernel has in its page cache, which saves the wake-ups of a reader thread and of
// the loop. Such a read never waits for the disk: it fails instead, and a reader thread repeats it.
// Any thread, but only one at a time calls ReadWithoutWaiting.
//
// The loop reads blocks of up to 32 KiB in this way, with RWF_NOWAIT, for up to 64 rows in each
// iteration. Other reads go to reader threads, as do all on a file system without that flag, and
// count in eddy_store_disk_reads_total. Rarely, the loop still waits for a table that another
// thread is just opening.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include <rocksdb/file_system.h>

namespace eddy::storage {

class TableFiles final : public rocksdb::FileSystemWrapper {
 public:
  // Copying and checking a larger block would hold up the loop's other clients.
  static constexpr size_t kBlockBytesMax = size_t{32} << 10;

  explicit TableFiles(const std::shared_ptr<rocksdb::FileSystem>& base) : FileSystemWrapper(base) {}

  const char* Name() const override { return "TableFiles"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  // A table takes only the space that has been written to it. RocksDB would allocate as much as a
  // compaction reads, which can take the last free bytes from the log although the result fits.
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;

  // Calls `read`, during which this thread opens no table, and gets only blocks of up to
  // kBlockBytesMax that are wholly in the page cache. False: something was refused, and the result
  // of `read` must be ignored. Also false, without the call, while another thread waits for the
  // disk to open a table, because RocksDB holds a lock then that `read` might need. `read`
  // can still wait for an opening that begins after this check, or is between two system calls,
  // because RocksDB takes that lock before it asks the file system.
  [[nodiscard]] bool ReadWithoutWaiting(const std::function<void()>& read);

  uint64_t bytes_read_without_waiting() const { return bytes_read_without_waiting_; }

 private:
  class File;

  bool MustNotWait() const { return impatient_thread_ == std::this_thread::get_id(); }
  rocksdb::IOStatus Refuse();

  std::atomic<std::thread::id> impatient_thread_;  // the one that is in ReadWithoutWaiting
  bool has_refused_ = false;                       // only that thread uses it
  std::atomic<int> opening_calls_{0};              // system calls under way that open a table
  std::atomic<uint64_t> bytes_read_without_waiting_{0};
};

}  // namespace eddy::storage
