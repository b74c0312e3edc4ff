#include "server/memory/memory_governor.h"

#include <algorithm>

namespace eddy::server {

namespace {

// At the peak of a write: as stored, as kept for replicas, in their message, in RocksDB's batch and
// in its memtable.
constexpr size_t kCopiesAtPeak = 5;
// From this size of a record on, the next request waits as long as it may.
constexpr size_t kFullWaitMib = 16;
// Returning memory takes milliseconds.
constexpr Duration kRelieveEvery = std::chrono::milliseconds(50);

}  // namespace

void MemoryGovernor::NoteRecord(size_t bytes, MonotonicTime now) {
  record_bytes_ = std::max(record_bytes_, bytes);
  noted_at_ = now;
}

void MemoryGovernor::NoteRequest(size_t bytes, MonotonicTime now, Duration wait_max) {
  NoteRecord(bytes, now);
  const size_t mib = std::min(bytes >> 20, kFullWaitMib);
  waits_until_ = now + wait_max * static_cast<Duration::rep>(mib) / Duration::rep{kFullWaitMib};
}

size_t MemoryGovernor::Excess() const {
  const uint64_t needed = parts_.resident_bytes() + kCopiesAtPeak * record_bytes_;
  return needed - std::min(needed, limit_bytes_);
}

bool MemoryGovernor::Tick(MonotonicTime now, const std::function<bool()>& is_compacting) {
  if (record_bytes_ == 0) return true;
  if (now >= std::max(noted_at_, waits_until_) + kActiveFor) {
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
  return now >= waits_until_ || !is_compacting();
}

}  // namespace eddy::server
