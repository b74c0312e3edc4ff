// The records of Space::kData that a store keeps in memory, as of its last commit: the record cache
// and the last large row of a replicated log. Only they know what the engine's row is, so they also
// decide whether a write may be a patch on it. On the store's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/hash.h"
#include "storage/engine.h"
#include "storage/features/log/last_log_row.h"
#include "storage/records/record_cache.h"
#include "storage/records/record_sizes.h"
#include "storage/staged_writes.h"

namespace eddy::storage {

class CachedRecords {
 public:
  explicit CachedRecords(size_t bytes) : cache_(bytes) {}

  // Of a record that is too large for the cache it keeps the outline, after the record's digest and
  // size.
  void Cache(std::string_view key, std::string_view record, uint64_t remembered_since,
             uint8_t patches_left = 0, std::optional<Digest> known_digest = {});
  void Erase(std::string_view key) {
    cache_.Erase(key);
    last_row_.Erase(key);
  }

  // Caches and seals the record, and makes the write a patch if it can be one.
  void FinishWrite(StagedWrite* staged);
  // The engine has got the finished writes. May take a value from `logged`.
  void Written(bool succeeded, WriteBatch* logged) {
    // After a failure, only the engine can tell what was written.
    if (!succeeded) {
      cache_.Clear();
      last_row_.Clear();
    }
    last_row_.TakeFrom(logged);
  }

  // `sizes` must outlive this object.
  void ReportSizesTo(RecordSizes* sizes) { sizes_ = sizes; }
  RecordSizes* sizes() const { return sizes_; }  // null: nobody asks
  RecordCache& cache() { return cache_; }
  const RecordCache& cache() const { return cache_; }
  const LastLogRow& last_row() const { return last_row_; }

 private:
  // How many more patches the engine's row can take after this one; nullopt: it cannot take this.
  std::optional<uint8_t> PatchesLeftAfter(const StagedWrite& staged);
  void CacheWrite(const StagedWrite& staged, uint8_t patches_left);

  RecordCache cache_;
  LastLogRow last_row_;
  RecordSizes* sizes_ = nullptr;
};

}  // namespace eddy::storage
