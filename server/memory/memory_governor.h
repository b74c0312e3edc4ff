// Makes room for records of many megabytes, which no share of memory_limit is sized for. Each is in
// memory several times while it is written, and again while RocksDB flushes and compacts it, long
// after its request has ended. So while such records are in use, the governor goes by the resident
// memory. If one more would take that over the limit, then
//   - the allocator returns what has been freed, and the caches shrink by the rest;
//   - further large requests wait for the flushes and compactions that hold memory, for a limited
//     time.
// The caches also shrink in advance, by the records that requests hold and by the buffers that
// RocksDB will need, because its threads allocate those faster than the governor can react.
// While there is ample room, the allocator keeps freed large buffers for the next record.
//
// Values, no clock: time is passed in. Loop thread only.
//
// Flushes and compactions hold a large record about nine times, because RocksDB loads a block of
// each input file. The caches shrink to half at most.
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
    std::function<void(size_t bytes)> shrink_cache;  // from their full size; 0: not at all
    std::function<void(bool)> keep_large_buffers;
  };
  // After the last large record, the caches get their memory back.
  static constexpr Duration kActiveFor = std::chrono::seconds(5);

  MemoryGovernor(uint64_t limit_bytes, Parts parts)
      : limit_bytes_(limit_bytes), parts_(std::move(parts)) {}

  // The node stores a record of this size as a replica.
  void NoteRecord(size_t bytes, MonotonicTime now);
  // A request for a record of this size begins or ends. The next one waits for `wait_max` at most,
  // and less after a smaller record.
  void NoteRequest(size_t bytes, MonotonicTime now, Duration wait_max);
  // Requests hold this much outside the shares of the plan.
  void NoteBorrowed(size_t bytes, MonotonicTime now);
  // The Merkle trees take this much more than their share, which the caches give up for good.
  void NoteExtraTrees(size_t bytes);
  // Returns whether a large request may begin. `is_compacting` includes flushes.
  [[nodiscard]] bool Tick(MonotonicTime now, const std::function<bool()>& is_compacting);

 private:
  // By how much one more record would exceed the limit.
  size_t Excess(uint64_t resident_bytes) const;
  // Returns whether one more record fits afterwards.
  bool Relieve(uint64_t resident_bytes);
  void KeepBuffers(bool keeps);

  const uint64_t limit_bytes_;
  const Parts parts_;
  // The largest of each while it is active; both are 0 otherwise.
  size_t record_bytes_ = 0;
  size_t borrowed_bytes_ = 0;
  MonotonicTime noted_at_;
  MonotonicTime waits_until_;
  MonotonicTime relieved_at_;
  uint64_t resident_after_relief_ = 0;
  size_t shrunk_by_ = 0;
  size_t extra_trees_ = 0;
  bool keeps_buffers_ = false;
};

}  // namespace eddy::server
