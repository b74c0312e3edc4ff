// Decides when the tables that hold replaced or removed large rows are worth a rewrite. Such a row
// is a block, which every scan that passes it must read, and which is too large to stay in the
// cache. RocksDB drops it only when further writes cause a compaction.
//
// A rewrite is due once those rows, and what scans have read in vain since, amount to half of the
// tables that may hold them, which bounds its cost. It waits while large rows keep being replaced,
// because RocksDB compacts by itself then. Only recent rows are known, and none after a restart.
// Any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/metadata.h>

namespace eddy::storage {

class ReplacedRows {
 public:
  using Clock = std::chrono::steady_clock;

  // The first bytes of the rows' keys. Compactions replace tables at any time, so names of tables
  // would not last.
  struct Tokens {
    std::vector<std::string> sorted;

    bool MayBeIn(const rocksdb::SstFileMetaData& table) const;
  };

  void NoteReplaced(std::string_view key, size_t bytes, Clock::time_point now);
  // A scan has read so many bytes more than it has visited.
  void NoteReadInVain(uint64_t bytes);

  // Cheap. False: TakeDue would find nothing new.
  bool MayBeDue(Clock::time_point now) const;
  // If a rewrite is due, returns the rows and forgets them.
  std::optional<Tokens> TakeDue(std::span<const rocksdb::LiveFileMetaData> tables);

 private:
  struct Row {
    std::string token;
    size_t bytes = 0;
  };

  mutable std::mutex mutex_;
  std::deque<Row> rows_;  // the oldest first
  uint64_t read_in_vain_ = 0;
  Clock::time_point replaced_at_;
  bool has_news_ = false;  // since the last TakeDue
};

}  // namespace eddy::storage
