#include "server/memory/memory_governor.h"

#include <algorithm>

#include "base/limits.h"

namespace eddy::server {

namespace {

// At the peak of a write: as stored, as kept for replicas, in their message, in RocksDB's batch and
// in its memtable.
constexpr size_t kCopiesAtPeak = 5;
// Outside RocksDB's cache. A compaction holds a block of each of about five input files, and two of
// its output, and a flush holds two more. A block is at least one record.
constexpr size_t kCopiesInEngine = 9;
// One short command can build a reply of the largest size before the governor looks again, and the
// buffers that the reply outgrows would be kept too.
constexpr size_t kRoomForReplyBytes = 2 * kRecordBytesMax;
// From this size of a record on, the next request waits as long as it may.
constexpr size_t kFullWaitMib = 16;
// Returning memory takes milliseconds.
constexpr Duration kRelieveEvery = std::chrono::milliseconds(50);
// Or sooner, because many copies of a record are made and freed in that time.
constexpr size_t kRelieveAfterGrowthBytes = size_t{4} << 20;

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

void MemoryGovernor::NoteBorrowed(size_t bytes, MonotonicTime now) {
  borrowed_bytes_ = std::max(borrowed_bytes_, bytes);
  noted_at_ = now;
}

void MemoryGovernor::NoteExtraTrees(size_t bytes) {
  if (std::exchange(extra_trees_, bytes) != bytes) parts_.shrink_cache(extra_trees_ + shrunk_by_);
}

size_t MemoryGovernor::Excess(uint64_t resident_bytes) const {
  const uint64_t needed = resident_bytes + kCopiesAtPeak * record_bytes_;
  return needed - std::min(needed, limit_bytes_);
}

bool MemoryGovernor::Relieve(uint64_t resident_bytes) {
  if (Excess(resident_bytes) > 0) {
    parts_.return_freed();
    resident_bytes = parts_.resident_bytes();
  }
  resident_after_relief_ = resident_bytes;
  const size_t excess = Excess(resident_bytes);
  const size_t in_advance = borrowed_bytes_ + kCopiesInEngine * record_bytes_;
  shrunk_by_ = std::min<uint64_t>(std::max(shrunk_by_ + excess, in_advance), limit_bytes_);
  parts_.shrink_cache(extra_trees_ + shrunk_by_);
  return excess == 0;
}

void MemoryGovernor::KeepBuffers(bool keeps) {
  if (std::exchange(keeps_buffers_, keeps) != keeps) parts_.keep_large_buffers(keeps);
}

bool MemoryGovernor::Tick(MonotonicTime now, const std::function<bool()>& is_compacting) {
  if (record_bytes_ == 0 && borrowed_bytes_ == 0) return true;
  if (now >= std::max(noted_at_, waits_until_) + kActiveFor) {
    record_bytes_ = borrowed_bytes_ = 0;
    KeepBuffers(false);
    if (std::exchange(shrunk_by_, 0) > 0) parts_.shrink_cache(extra_trees_);
    return true;
  }
  const uint64_t resident_bytes = parts_.resident_bytes();
  const size_t may_come = borrowed_bytes_ + kCopiesInEngine * record_bytes_ + kRoomForReplyBytes;
  KeepBuffers(record_bytes_ > 0 && Excess(resident_bytes + may_come) == 0);
  bool fits = Excess(resident_bytes) == 0;
  if (now >= relieved_at_ + kRelieveEvery ||
      resident_bytes >= resident_after_relief_ + kRelieveAfterGrowthBytes) {
    relieved_at_ = now;
    fits = Relieve(resident_bytes);
  }
  return fits || now >= waits_until_ || !is_compacting();
}

}  // namespace eddy::server
