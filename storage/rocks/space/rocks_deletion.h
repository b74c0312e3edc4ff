// Frees the space of deleted tables and logs in small steps. Freeing a whole table at once can keep
// the disk busy for as long as a hundred syncs take, and every write waits for a sync.
//
// A file loses its name at once, and then shrinks through an open descriptor. So the directory has
// no leftovers, and the kernel frees the rest if the process ends. A file never shrinks while it
// has another name, as in a checkpoint, or while any process has it open. Any thread.
//
// Syncs wait for deletions on a file system that is mounted with `discard`. A file is freed at once
// if the disk has less than 1 GiB free, or less than 16 times the waiting bytes. The same happens
// if 64 files are waiting, or fewer with a low limit on open files.
//
// RocksDB's SstFileManager can also delete at a limited rate. But it renames the files, so after a
// crash they take space until the node starts again. Its rate does not depend on the free disk
// space, and it shortens a file that another process is still reading.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include <rocksdb/file_system.h>

namespace eddy::storage {

class GradualDeletion final : public rocksdb::FileSystemWrapper {
 public:
  struct Options {
    size_t files_max = 0;         // that wait, each with a descriptor; others are freed at once
    uint64_t free_bytes_min = 0;  // on a fuller disk all are freed at once
    std::chrono::milliseconds pause{};  // before each step
  };
  static Options OptionsFor(int open_tables_max);

  GradualDeletion(const std::shared_ptr<rocksdb::FileSystem>& base, const Options& options);
  // Frees the rest at once.
  ~GradualDeletion() override;

  const char* Name() const override { return "GradualDeletion"; }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

  // Of deleted files, and not free yet.
  uint64_t pending_bytes() const { return pending_bytes_; }
  // Files that were freed at once because of the limits in Options.
  uint64_t overflows() const { return overflows_; }

 private:
  struct File {
    int fd = -1;
    uint64_t bytes = 0;
  };

  // True: it owns the descriptor of this deleted file now.
  bool Adopt(const std::string& path, int fd);
  bool CanSpare(int fd, uint64_t bytes) const;
  void Shrink(File* file);
  void Run();

  const Options options_;
  std::atomic<uint64_t> pending_bytes_{0};
  std::atomic<uint64_t> overflows_{0};
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<File> files_;  // guarded by mutex_, as is what follows
  bool stopping_ = false;

  std::thread thread_;  // last, so that it starts when all else is there
};

}  // namespace eddy::storage
