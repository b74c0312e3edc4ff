#include "storage/rocks/space/rocks_undo.h"

#include <rocksdb/convenience.h>

#include "storage/features/undo/undo_page.h"
#include "storage/features/undo/undo_state.h"

namespace eddy::storage {

namespace {

// Null: all of them.
Status RewriteUndoFiles(const Families& families, const rocksdb::Slice* last) {
  rocksdb::ColumnFamilyHandle* const family = families.Of(Space::kUndo);
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  if (Status flushed = ToStatus(families.db()->Flush(flush, family)); !flushed) return flushed;
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  // RocksDB moves the flushed file out of level 0 at once, without the filter. A compaction that
  // began before that move misses the file, so a cheap one first gets it to its final level.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kSkip;
  const rocksdb::Status moved = families.db()->CompactRange(options, family, nullptr, last);
  if (!moved.ok()) return ToStatus(moved);
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  return ToStatus(families.db()->CompactRange(options, family, nullptr, last));
}

}  // namespace

Status UndoPageRemover::Drop(const Families& families, uint64_t last_tick, bool exactly) {
  rocksdb::ColumnFamilyHandle* const family = families.Of(Space::kUndo);
  if (family == nullptr) return {};
  last_tick_ = last_tick;
  const std::string last_key = UndoPageKey(last_tick, UINT32_MAX);
  const rocksdb::Slice last(last_key);
  const rocksdb::Status deleted =
      rocksdb::DeleteFilesInRange(families.db(), family, nullptr, &last);
  if (!deleted.ok() || !exactly) return ToStatus(deleted);
  return RewriteUndoFiles(families, &last);
}

Status UndoPageRemover::Erase(const Families& families, const UndoImageFilter& erases) {
  if (families.Of(Space::kUndo) == nullptr) return {};
  std::unique_lock lock(mutex_);
  erases_ = &erases;
  lock.unlock();
  Status rewritten = RewriteUndoFiles(families, nullptr);
  lock.lock();
  erases_ = nullptr;
  return rewritten;
}

bool UndoPageRemover::Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
                             std::string* new_value, bool* value_changed) const {
  if (TickOfUndoKey(key.ToStringView()) <= last_tick_) return true;
  const std::lock_guard lock(mutex_);
  if (erases_ == nullptr) return false;
  *new_value = UndoPageWithout(key.ToStringView(), value.ToString(), *erases_);
  *value_changed = true;
  return false;
}

Status ForgetUndoWindows(const Families& families) {
  rocksdb::ColumnFamilyHandle* const meta = families.Of(Space::kMeta);
  const std::string key(kUndoStateRow);
  std::string row;
  if (families.db()->Get(rocksdb::ReadOptions(), meta, key, &row).IsNotFound()) return {};
  rocksdb::WriteOptions synced;
  synced.sync = true;
  return ToStatus(families.db()->Delete(synced, meta, key));
}

}  // namespace eddy::storage
