#include "storage/features/undo/delete_counts.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/ordered_bucket.h"
#include "storage/features/log/clearings.h"
#include "storage/features/log/log_row.h"
#include "storage/features/transaction_buckets.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"

namespace eddy::storage {

namespace {

// For each bucket. A backup needs all counts in one reply of undo.show, whose size is limited.
size_t TicksWithDeletesMax(const UndoState& state) {
  constexpr size_t kFewBucketsMax = 1024;
  return state.usage.size() <= kFewBucketsMax ? 32 : 8;
}

UndoUsage::Deletes& DeletesInTick(UndoState* state, std::string_view bucket, uint64_t tick) {
  auto& all = state->UsageOf(bucket).deletes;
  const auto found = std::ranges::find(all, tick, &UndoUsage::Deletes::tick);
  if (found != all.end()) return *found;
  while (all.size() >= TicksWithDeletesMax(*state)) {
    all.erase(std::ranges::min_element(all, {}, [](const UndoUsage::Deletes& each) {
      return std::pair(each.everything, each.keys);
    }));
  }
  all.push_back({.tick = tick});
  return all.back();
}

uint64_t FlushGenerationIn(std::string_view log_row) {
  const std::string_view encoded = ClearingsOfLogRow(log_row);
  if (encoded.empty()) return 0;
  const Result<Clearings> clearings = Clearings::Decode(encoded);
  return clearings ? clearings->flush_generation() : 0;
}

}  // namespace

bool DeleteCounts::Note(std::string_view key, std::string_view before, std::string_view after,
                        WallTime now, UndoState* state) {
  const std::string_view bucket = BucketIn(key);
  if (HoldsTransactions(bucket)) return IsLogKey(key) && NoteLogRow(key, before, after, state);
  const auto is_live = [now](std::string_view record) {
    return !record.empty() && LifetimeOf(record, /*is_chunk=*/false).visible_until > now;
  };
  if (before.empty() || !ChunkIn(key).empty() || is_live(after) || !is_live(before)) return false;
  const UndoWindow window = state->WindowOf(bucket);
  if (window.mode == UndoWindow::Mode::kNone) return false;
  uint64_t tick = state->clock.tick();
  if (window.mode == UndoWindow::Mode::kDropped && IsOrderedBucket(bucket)) {
    tick = window.retired_at;
  } else if (after.empty()) {
    return false;  // it has moved to another node
  } else if (const auto flush = open_flushes_.find(bucket); flush != open_flushes_.end()) {
    tick = flush->second;
  }
  ++DeletesInTick(state, bucket, tick).keys;
  return true;
}

bool DeleteCounts::NoteLogRow(std::string_view key, std::string_view before, std::string_view after,
                              UndoState* state) {
  const uint64_t generation = FlushGenerationIn(after);
  if (generation == 0 && open_flushes_.empty()) return false;
  const Result<RecordKey> name = DecodeKey(key);
  if (!name) return false;
  const std::string database(name->key.substr(1, name->key.rfind('}') - 1));  // as in NameOfLog
  if (generation == 0) open_flushes_.erase(database);
  if (generation <= FlushGenerationIn(before) || !state->Since(database)) return false;
  open_flushes_[database] = state->clock.tick();
  DeletesInTick(state, database, state->clock.tick()).everything = true;
  return true;
}

void DeleteCounts::NoteDeletedTables(UndoState* state) {
  for (const auto& [bucket, window] : state->windows) {
    if (window.mode == UndoWindow::Mode::kDropped && window.retired_at == state->clock.tick() &&
        IsOrderedBucket(bucket)) {
      DeletesInTick(state, bucket, window.retired_at).everything = true;
    }
  }
}

}  // namespace eddy::storage
