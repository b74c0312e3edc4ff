// How RocksDB is set up. Everything here is for the release that Debian 12 ships (7.8.3), with its
// known bugs steered round; look here first when that release changes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include <rocksdb/options.h>

#include "storage/engine.h"
#include "storage/rocks/rocks_memtable.h"

namespace eddy::storage {

using SpaceOptions = std::array<rocksdb::ColumnFamilyOptions, kSpaces>;  // by Space

// Beyond this size RocksDB begins a new manifest.
inline constexpr size_t kManifestBytesMax = size_t{16} << 20;

// So many tables of records in level 0 are compacted together.
inline constexpr int kFirstLevelTablesUsualMax = 10;
// From so many on, RocksDB slows writes down.
inline constexpr int kFirstLevelTablesOfSlowdown = 3 * kFirstLevelTablesUsualMax;

struct RocksOptions {
  rocksdb::DBOptions database;
  SpaceOptions spaces;
  std::shared_ptr<TokenMemtables> data_memtables;
};

// How large files become. Tests make them tiny, and so live through hundreds of them and through
// all levels in a second.
struct FileSizes {
  // Of the largest table. A memtable holds at most four of them.
  size_t table_bytes = size_t{64} << 20;
  // Tables that are open at a time.
  int open_tables_max = 512;
  // In place of the memory limit, where that is too much.
  std::optional<size_t> memory_bytes = {};

  static constexpr FileSizes Tiny() {
    return {.table_bytes = 16 << 10, .open_tables_max = 32, .memory_bytes = 2 << 20};
  }
};

// `memory_limit_bytes` bounds memtables, cached blocks, indexes and filters together. `draw` is any
// number, another one at each node: it makes the memtable for records smaller by up to three
// eighths. Replicas are written the same, and would all be flushing at the same time, when no
// quorum can do without the slow ones.
RocksOptions MakeRocksOptions(size_t memory_limit_bytes, uint64_t draw = 0,
                              const FileSizes& sizes = {});

}  // namespace eddy::storage
