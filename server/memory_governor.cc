#include "server/memory_governor.h"

#include <algorithm>

namespace eddy::server {

namespace {

// At the peak of a write: as stored, as kept for replicas, in their message, in RocksDB's batch and
// in its memtable.
constexpr size_t kCopiesAtPeak = 5;
constexpr size_t kFlushedBytesPerMicrosecond = 100;
constexpr Duration kWaitMax = std::chrono::milliseconds(300);
// Returning memory takes milliseconds.
constexpr Duration kRelieveEvery = std::chrono::milliseconds(50);

}  // namespace

void MemoryGovernor::NoteRecord(size_t bytes, MonotonicTime now) {
  record_bytes_ = std::max(record_bytes_, bytes);
  noted_at_ = now;
}

void MemoryGovernor::NoteRequest(size_t bytes, MonotonicTime now) {
  NoteRecord(bytes, now);
  waits_until_ =
      now +
      std::min<Duration>(std::chrono::microseconds(bytes / kFlushedBytesPerMicrosecond), kWaitMax);
}

size_t MemoryGovernor::Excess() const {
  const uint64_t needed = parts_.resident_bytes() + kCopiesAtPeak * record_bytes_;
  return needed - std::min(needed, limit_bytes_);
}

bool MemoryGovernor::Tick(MonotonicTime now) {
  if (record_bytes_ == 0) return true;
  if (now >= noted_at_ + kActiveFor) {
    record_bytes_ = 0;
    if (std::exchange(shrunk_by_, 0) > 0) parts_.shrink_cache(0);
    return true;
  }
  if (Excess() == 0) return true;
  if (now >= relieved_at_ + kRelieveEvery) {
    relieved_at_ = now;
    parts_.return_freed();
    const size_t excess = Excess();
    if (excess == 0) return true;
    shrunk_by_ = std::min<uint64_t>(shrunk_by_ + excess, limit_bytes_);
    parts_.shrink_cache(shrunk_by_);
  }
  return now >= waits_until_;
}

}  // namespace eddy::server
