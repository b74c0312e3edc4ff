// Reads a backup ahead on a thread of its own, so that a slow disk or a long stretch of unwanted
// records never delays the requests in flight. All calls come from the thread that owns it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "tools/backup/backup_reader.h"

namespace eddy::tools {

class RecordQueue {
 public:
  // Runs on the other thread, and may change the record. False: it is left out.
  using Filter = std::function<bool(BackupRecord*)>;

  // Nothing else may use `reader` until the queue is destroyed.
  RecordQueue(BackupReader* reader, Filter filter);

  // nullopt: none has been read yet, or the queue has ended.
  std::optional<BackupRecord> Pop();
  bool HasEnded() const;
  // The encoded keys of the large collections that begin among so many of the next records.
  std::vector<std::string> NextCollections(size_t records) const;
  // As BackupReader::rows, up to the records that still wait.
  uint64_t RowsPassed() const;

 private:
  struct Queued {
    BackupRecord record;
    size_t bytes = 0;
    uint64_t rows = 0;
  };
  void Fill(const std::stop_token& stop, BackupReader* reader, const Filter& filter);

  std::atomic<uint64_t> rows_ = 0;
  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable_any has_room_;
  std::deque<Queued> queued_;
  size_t bytes_ = 0;
  bool is_read_ = false;
  std::jthread thread_;  // last, so that it ends first
};

}  // namespace eddy::tools
