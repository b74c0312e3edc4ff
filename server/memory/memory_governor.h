// Makes room for records of many megabytes, which no share of memory_limit is sized for. Each is in
// memory several times while it is written, and again while RocksDB flushes and compacts it, long
// after its request has ended. So while such records are in use, the governor goes by the resident
// memory. If one more would take that over the limit, then
//   - the allocator returns what has been freed, and the block cache shrinks by the rest;
//   - further large requests wait for the flushes and compactions that hold memory, for a limited
//     time.
//
// Values, no clock: time is passed in. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/time.h"

namespace eddy::server {

class MemoryGovernor {
 public:
  struct Parts {
    std::function<uint64_t()> resident_bytes;
    std::function<void()> return_freed;
    std::function<void(size_t bytes)> shrink_cache;  // from its full size; 0: not at all
  };
  // After the last large record, the cache gets its memory back.
  static constexpr Duration kActiveFor = std::chrono::seconds(5);

  MemoryGovernor(uint64_t limit_bytes, Parts parts)
      : limit_bytes_(limit_bytes), parts_(std::move(parts)) {}

  // The node stores a record of this size as a replica.
  void NoteRecord(size_t bytes, MonotonicTime now);
  // A request for a record of this size begins or ends. The next one waits for `wait_max` at most,
  // and less after a smaller record.
  void NoteRequest(size_t bytes, MonotonicTime now, Duration wait_max);
  // Returns whether a large request may begin. `is_compacting` includes flushes.
  [[nodiscard]] bool Tick(MonotonicTime now, const std::function<bool()>& is_compacting);

 private:
  // By how much one more record would exceed the limit.
  size_t Excess() const;

  const uint64_t limit_bytes_;
  const Parts parts_;
  size_t record_bytes_ = 0;  // the largest while it is active; 0: it is not
  MonotonicTime noted_at_;
  MonotonicTime waits_until_;
  MonotonicTime relieved_at_;
  size_t shrunk_by_ = 0;
};

}  // namespace eddy::server
