// Finds the rows of one table that a later write has replaced or removed, and rewrites that table
// without them. RocksDB drops such a row only when it merges its table with the newer one, which
// needs free space for all tables of the merge. This needs space for the live rows of one table.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>

#include "base/hash.h"
#include "base/status.h"

namespace eddy::storage {

struct ObsoleteRows {
  std::vector<Digest> digests;  // of key and value; sorted
  uint64_t bytes = 0;           // their share of the table's size on disk
};

// kLarge: only rows of Engine::kLargeRowBytes or more. They are looked up one by one, because an
// iterator would read the large rows of all other tables too.
enum class RowsToCheck : uint8_t { kAll, kLarge };

// Compares the table with `snapshot`. Requires that the snapshot is not older than any row of the
// table, and that everything in it has been flushed: otherwise a crash could lose the newer row
// after the older one is gone. The result is incomplete if there are very many, or `stop` is set.
[[nodiscard]] Result<ObsoleteRows> FindObsoleteRows(
    rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, const rocksdb::SstFileMetaData& table,
    const rocksdb::Snapshot* snapshot, RowsToCheck rows, const std::atomic<bool>& stop);

// Must be the compaction filter factory of the families that it rewrites. It leaves automatic
// compactions alone.
class TableRewriter final : public rocksdb::CompactionFilterFactory {
 public:
  // Replaces the table, on its level, and returns the new tables. One call at a time.
  rocksdb::Status Rewrite(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                          const rocksdb::LiveFileMetaData& table, const ObsoleteRows& without,
                          std::vector<std::string>* written);

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;
  const char* Name() const override { return "eddy.TableRewriter"; }

 private:
  const ObsoleteRows* without_ = nullptr;  // during Rewrite
};

}  // namespace eddy::storage
