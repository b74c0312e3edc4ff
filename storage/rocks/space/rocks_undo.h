// Removes old undo pages (storage/features/undo/undo_page.h) from RocksDB. Pages are written in key
// order, so their files do not overlap, and most can be deleted whole. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

#include <rocksdb/compaction_filter.h>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/rocks/rocks_families.h"

namespace eddy::storage {

// The compaction filter of Space::kUndo. It must outlive the database.
class UndoPageRemover final : public rocksdb::CompactionFilter {
 public:
  // As Engine::DropUndoPages.
  [[nodiscard]] Status Drop(const Families& families, uint64_t last_tick, bool exactly);
  // As Engine::EraseUndoImages.
  [[nodiscard]] Status Erase(const Families& families, const UndoImageFilter& erases);

  bool Filter(int level, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* new_value, bool* value_changed) const override;
  const char* Name() const override { return "eddy.UndoPageRemover"; }

 private:
  std::atomic<uint64_t> last_tick_ = 0;
  mutable std::mutex mutex_;
  const UndoImageFilter* erases_ = nullptr;  // during Erase; under mutex_
};

// Durably ends the history of all buckets, because rows or pages have been lost.
[[nodiscard]] Status ForgetUndoWindows(const Families& families);

}  // namespace eddy::storage
