#include "storage/rocks/rocks_scan_iterators.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <rocksdb/iostats_context.h>

namespace eddy::storage {

namespace {

constexpr size_t kKeptIteratorsMax = 4;
constexpr auto kIteratorKeptFor = std::chrono::milliseconds(500);
// Far more than the ordinary blocks of all sorted runs.
constexpr uint64_t kExpensiveSeekBytes = uint64_t{256} << 10;

}  // namespace

MeteredVisitor::MeteredVisitor(const Engine::Visitor& visit)
    : visit_(visit), read_before_(rocksdb::get_iostats_context()->bytes_read) {}

bool MeteredVisitor::Visit(const rocksdb::Iterator& row) {
  if (!row.Valid()) return false;
  const std::string_view key = row.key().ToStringView();
  const std::string_view value = row.value().ToStringView();
  visited_bytes_ += key.size() + value.size();
  return visit_(key, value);
}

uint64_t MeteredVisitor::BytesRead() const {
  return rocksdb::get_iostats_context()->bytes_read - read_before_;
}

uint64_t MeteredVisitor::BytesReadInVain() const {
  return std::max(BytesRead(), visited_bytes_) - visited_bytes_;
}

rocksdb::Status ScanIterators::Scan(rocksdb::ColumnFamilyHandle* family, bool fills_cache,
                                    std::string_view from, std::string_view to,
                                    MeteredVisitor* visitor) {
  const Kind kind{.family = family, .fills_cache = fills_cache, .has_end = !to.empty()};
  std::unique_ptr<Cursor> cursor = Take(kind, from);
  const bool continues = cursor != nullptr && cursor->row->Refresh().ok();
  if (!continues) cursor = std::make_unique<Cursor>(Cursor{.kind = kind});
  cursor->from = from;
  cursor->to = to;
  cursor->end = cursor->to;
  if (!continues) {
    rocksdb::ReadOptions options;
    options.fill_cache = fills_cache;
    // Or a scan that meets a bad first block of a table ends as if all were well (fixed in 8.7).
    // Nobody deletes ranges.
    options.ignore_range_deletions = true;
    options.background_purge_on_iterator_cleanup = true;
    if (kind.has_end) options.iterate_upper_bound = &cursor->end;
    cursor->row.reset(db_->NewIterator(options, family));
  }
  rocksdb::Iterator& row = *cursor->row;
  const uint64_t read_before = visitor->BytesRead();
  row.Seek(cursor->from);
  const bool was_expensive = visitor->BytesRead() - read_before >= kExpensiveSeekBytes;
  while (visitor->Visit(row)) row.Next();
  rocksdb::Status status = row.status();
  if (status.ok() && (continues || was_expensive)) Keep(std::move(cursor));
  return status;
}

std::unique_ptr<ScanIterators::Cursor> ScanIterators::Take(const Kind& kind,
                                                           std::string_view from) {
  const std::lock_guard lock(mutex_);
  auto best = kept_.end();
  for (auto each = kept_.begin(); each != kept_.end(); ++each) {
    if ((*each)->kind != kind || (*each)->from > from) continue;
    if (best == kept_.end() || (*each)->from >= (*best)->from) best = each;
  }
  if (best == kept_.end()) return nullptr;
  std::unique_ptr<Cursor> cursor = std::move(*best);
  kept_.erase(best);
  return cursor;
}

void ScanIterators::Keep(std::unique_ptr<Cursor> cursor) {
  cursor->used_at = Clock::now();
  const std::lock_guard lock(mutex_);
  if (kept_.size() == kKeptIteratorsMax) kept_.erase(kept_.begin());
  kept_.push_back(std::move(cursor));
}

void ScanIterators::DropIdle() {
  const Clock::time_point used_since = Clock::now() - kIteratorKeptFor;
  const std::lock_guard lock(mutex_);
  std::erase_if(kept_, [&](const auto& cursor) { return cursor->used_at < used_since; });
}

}  // namespace eddy::storage
