#include "tools/backup/restore/record_queue.h"

#include <utility>

#include "storage/records/key.h"

namespace eddy::tools {

namespace {

constexpr size_t kQueuedBytesMax = size_t{8} << 20;
// The reader waits until this is left, so that it is not woken for each record.
constexpr size_t kQueuedBytesLow = kQueuedBytesMax / 4 * 3;

}  // namespace

RecordQueue::RecordQueue(BackupReader* reader, Filter filter)
    : thread_([this, reader, wanted = std::move(filter)](const std::stop_token& stop) {
        Fill(stop, reader, wanted);
      }) {}

void RecordQueue::Fill(const std::stop_token& stop, BackupReader* reader, const Filter& filter) {
  while (!stop.stop_requested()) {
    std::optional<BackupRecord> next = reader->Next();
    if (!next) break;
    const uint64_t rows = rows_.exchange(reader->rows());
    if (!filter(&*next)) continue;
    size_t bytes = sizeof(Queued) + next->key.size();
    for (const lattice::Sibling& sibling : next->record.siblings()) {
      bytes += sizeof(sibling) + sibling.field.size() + sibling.value.size();
    }
    std::unique_lock lock(mutex_);
    queued_.push_back({*std::move(next), bytes, rows});
    bytes_ += bytes;
    if (bytes_ >= kQueuedBytesMax)
      has_room_.wait(lock, stop, [this] { return bytes_ <= kQueuedBytesLow; });
  }
  const std::scoped_lock lock(mutex_);
  is_read_ = true;
}

std::optional<BackupRecord> RecordQueue::Pop() {
  const std::scoped_lock lock(mutex_);
  if (queued_.empty()) return std::nullopt;
  Queued first = std::move(queued_.front());
  queued_.pop_front();
  bytes_ -= first.bytes;
  if (bytes_ <= kQueuedBytesLow) has_room_.notify_one();
  return std::move(first.record);
}

bool RecordQueue::HasEnded() const {
  const std::scoped_lock lock(mutex_);
  return is_read_ && queued_.empty();
}

std::vector<std::string> RecordQueue::NextCollections(size_t records) const {
  const std::scoped_lock lock(mutex_);
  std::vector<std::string> keys;
  for (size_t i = 0; i < queued_.size() && i < records; ++i) {
    const BackupRecord& next = queued_[i].record;
    if (next.chunks_follow && !next.record.IsTombstone() && storage::ChunkIn(next.key).empty())
      keys.push_back(next.key);
  }
  return keys;
}

uint64_t RecordQueue::RowsPassed() const {
  const std::scoped_lock lock(mutex_);
  return queued_.empty() ? rows_.load() : queued_.front().rows;
}

}  // namespace eddy::tools
