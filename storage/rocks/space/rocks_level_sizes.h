// Fits the sizes of the records' first level and tables to the load, so that compactions rewrite
// little.
//
// The first level is as large as the flushes that are merged into it at once. A flush can be far
// smaller than its memtable, because it drops the old rows of a replicated log. A table is about
// as large as a memtable, and grows with the data, so that all tables can stay open.
//
// Keys are spread evenly, so a compaction rewrites all of the next level in its range. Eddy
// therefore compacts ten flushes at once into a first level of their size, and each further level
// is five times larger. Files start at the size of a memtable and grow with the data, up to 64 MiB.
// Universal compaction would write less, but needs twice the disk space.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include "storage/rocks/rocks_options.h"

namespace eddy::storage {

struct LevelSizes {
  uint64_t first_level_bytes = 0;
  uint64_t table_bytes = 0;

  friend bool operator==(const LevelSizes&, const LevelSizes&) = default;
};

struct LevelLoad {
  uint64_t memtable_bytes = 0;
  uint64_t flushed_bytes = 0;  // by the last kFirstLevelTablesUsualMax flushes together
  uint64_t data_bytes = 0;     // of all tables
};

// Keeps a size that is nearly right, because each change holds up writes for a few syncs.
LevelSizes FitLevelSizes(const LevelSizes& current, const LevelLoad& load, const FileSizes& limits);

// Hears of flushes from RocksDB's threads.
class LevelSizer final : public rocksdb::EventListener {
 public:
  explicit LevelSizer(const FileSizes& limits) : limits_(limits) {}

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& flush) override;

  // Does something only once for each kFirstLevelTablesUsualMax flushes. It can wait for writes,
  // so neither the writing thread nor one of RocksDB's may call it.
  void Adjust(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* records);

 private:
  const FileSizes limits_;
  std::mutex mutex_;
  int flushes_ = 0;  // guarded by mutex_, as is what follows
  uint64_t flushed_bytes_ = 0;
  std::optional<uint64_t> round_bytes_;  // of the last full round of flushes, until Adjust
};

}  // namespace eddy::storage
