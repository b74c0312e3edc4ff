#include "storage/rocks/rocks_options.h"

#include <algorithm>
#include <bit>
#include <memory>

#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <rocksdb/write_buffer_manager.h>

#include "storage/rocks/rocks_block_policy.h"
#include "storage/rocks/rocks_file_contents.h"
#include "storage/rocks/rocks_patches.h"
#include "storage/rocks/rocks_read_ahead.h"
#include "storage/rocks/rocks_table_format.h"

namespace eddy::storage {

namespace {

constexpr size_t kMiB = size_t{1} << 20;

// The larger it is, the fewer files are written and compacted, and the more keys were written again
// before that. Searches do not get longer (storage/rocks/rocks_memtable.h).
constexpr size_t kDataMemtableBytesMax = 64 * kMiB;
// Beyond this size, memtables take a smaller share of the memory, and leave more to the cache.
constexpr size_t kDataMemtableBytesUsual = 32 * kMiB;
constexpr size_t kHintsMemtableBytes = 4 * kMiB;
// A key leader rewrites a row of its journal in every event-loop iteration.
constexpr size_t kMetaMemtableBytesMax = 4 * kMiB;
// One is filled while the others wait for their flush.
constexpr int kMemtablesMax = 4;

size_t DataMemtableBytes(size_t memory_limit_bytes, const FileSizes& sizes) {
  const size_t bytes_max =
      std::clamp(memory_limit_bytes / 32, kDataMemtableBytesUsual, kDataMemtableBytesMax);
  return std::min({memory_limit_bytes / 8, bytes_max, 4 * sizes.table_bytes});
}

// Keys are spread evenly, so a compaction rewrites all of the next level that lies in its range.
// That costs least with few, large compactions of level 0, a small factor between levels, and
// tables that are much smaller than a level. storage/rocks/space/rocks_level_sizes.h adjusts the
// sizes to the load.
void SizeLevelsOfRecords(rocksdb::ColumnFamilyOptions* options) {
  const uint64_t memtable_bytes = options->write_buffer_size;
  options->level0_file_num_compaction_trigger = kFirstLevelTablesUsualMax;
  options->level0_slowdown_writes_trigger = kFirstLevelTablesOfSlowdown;
  options->level0_stop_writes_trigger = kFirstLevelTablesOfSlowdown + kFirstLevelTablesUsualMax;
  options->max_bytes_for_level_base = kFirstLevelTablesUsualMax * memtable_bytes;
  options->max_bytes_for_level_multiplier = 5;
  options->target_file_size_base = std::min(options->target_file_size_base, memtable_bytes);
}

// A seek passes every delete marker before the next row, and an idle node would keep those of a
// flushed database for ever. Only long runs count, because scattered ones cost a seek little.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> CompactRunsOfDeletes() {
  constexpr size_t kRows = 32 * 1024;
  return rocksdb::NewCompactOnDeletionCollectorFactory(kRows, kRows - kRows / 32);
}

constexpr double kBloomBitsPerKey = 10;

// RocksDB would make shards as small as 512 KiB. Large values then evict each other from a cache
// that is nearly empty, and a listing reads them twice. Only a few threads share the shards' locks.
std::shared_ptr<rocksdb::Cache> MakeBlockCache(size_t bytes) {
  constexpr size_t kShardBytesMin = 8 * kMiB;
  constexpr size_t kShardsMax = 64;
  const size_t shards = std::bit_floor(std::clamp<size_t>(bytes / kShardBytesMin, 1, kShardsMax));
  return rocksdb::NewLRUCache(bytes, std::countr_zero(shards));
}

rocksdb::DBOptions MakeDatabaseOptions(size_t memory_limit_bytes, const FileSizes& sizes,
                                       const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::DBOptions options;

  // Memory: memtables are charged to the cache, so that its capacity bounds everything.
  options.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(
      kMemtablesMax * DataMemtableBytes(memory_limit_bytes, sizes), cache);
  options.max_open_files = sizes.open_tables_max;

  // The log. One thread writes and another calls SyncWAL, so every write goes to the file at once
  // (a crash of the process loses nothing) and the disk writes along in the background.
  options.manual_wal_flush = false;
  options.wal_bytes_per_sync = kMiB / 2;
  options.bytes_per_sync = kMiB;
  // Large values pass through this buffer in pieces, which then stay in the processor's cache.
  options.writable_file_max_buffer_size = kMiB / 4;
  options.max_total_wal_size = 256 * kMiB;
  // What is recovered is a prefix of what was written, and is flushed before the store opens.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  options.avoid_flush_during_recovery = false;
  // Whoever stops cleanly flushes before. When it closes, RocksDB would wait until nothing is
  // slowed down, which with a full disk never comes.
  options.avoid_flush_during_shutdown = true;
  // Fixed after this release: with SyncWAL the database may refuse to open (7.10); compressed logs
  // are lost (8.0); writes past the log do not mix with atomic flush (8.1); recycled logs can bring
  // old records back (9.2).
  options.track_and_verify_wals_in_manifest = false;
  options.wal_compression = rocksdb::kNoCompression;
  options.atomic_flush = false;
  options.recycle_log_file_num = 0;

  options.max_manifest_file_size = kManifestBytesMax;

  // A wrong byte is an error, never a guess.
  options.paranoid_checks = true;

  // One thread writes: what lets many write at once only costs.
  options.allow_concurrent_memtable_write = false;
  options.enable_write_thread_adaptive_yield = false;
  options.max_background_jobs = 2;

  // Counters that nobody reads are not kept.
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

rocksdb::ColumnFamilyOptions MakeSpaceOptions(size_t memtable_bytes, const FileSizes& sizes,
                                              const std::shared_ptr<rocksdb::Cache>& cache,
                                              bool holds_records = false) {
  rocksdb::ColumnFamilyOptions options;
  options.write_buffer_size = memtable_bytes;
  options.max_write_buffer_number = kMemtablesMax;
  // A write reads first, mostly what is not there: let the memtables say so cheaply.
  options.memtable_prefix_bloom_size_ratio = 0.02;
  options.memtable_whole_key_filtering = true;

  rocksdb::BlockBasedTableOptions table;
  table.format_version = kTableFormatVersion;
  table.block_size = kDataBlockBytes;
  if (holds_records) table.flush_block_policy_factory = MakeBlockPolicy();
  table.block_restart_interval = static_cast<int>(kEntriesPerRestart);
  table.checksum = rocksdb::kXXH3;
  table.block_cache = cache;
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kBloomBitsPerKey));
  table.whole_key_filtering = true;
  // A file's whole index can outgrow a shard of the cache, and each read then decompresses it.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));

  options.level_compaction_dynamic_level_bytes = true;
  options.target_file_size_base = sizes.table_bytes;
  options.max_bytes_for_level_base = 4 * sizes.table_bytes;
  // What is flushed is soon compacted, so it is not compressed yet.
  options.compression = rocksdb::kLZ4Compression;
  options.compression_per_level = {rocksdb::kNoCompression, rocksdb::kLZ4Compression};
  return options;
}

}  // namespace

RocksOptions MakeRocksOptions(size_t memory_limit_bytes, uint64_t draw, const FileSizes& sizes) {
  memory_limit_bytes = sizes.memory_bytes.value_or(memory_limit_bytes);
  const std::shared_ptr<rocksdb::Cache> cache = MakeBlockCache(memory_limit_bytes);
  RocksOptions options;
  options.database = MakeDatabaseOptions(memory_limit_bytes, sizes, cache);
  const auto space = [&](Space which) -> rocksdb::ColumnFamilyOptions& {
    return options.spaces[static_cast<size_t>(which)];
  };
  constexpr size_t kSizes = 64;
  const size_t memtable_bytes = DataMemtableBytes(memory_limit_bytes, sizes) / kSizes *
                                (kSizes - draw % (kSizes * 3 / 8 + 1));
  space(Space::kData) = MakeSpaceOptions(memtable_bytes, sizes, cache, /*holds_records=*/true);
  SizeLevelsOfRecords(&space(Space::kData));
  options.data_memtables = std::make_shared<TokenMemtables>();
  space(Space::kData).memtable_factory = options.data_memtables;
  // A false positive costs little in these memtables, and every write updates the filter, so it is
  // small enough for the processor's cache.
  space(Space::kData).memtable_prefix_bloom_size_ratio = 0.005;
  space(Space::kData).merge_operator = MakePatchOperator();
  space(Space::kData).table_properties_collector_factories = {
      MakeFileContentsCollector(), MakeRunCollector(), CompactRunsOfDeletes()};
  space(Space::kHints) =
      MakeSpaceOptions(kHintsMemtableBytes, sizes, cache, /*holds_records=*/true);
  rocksdb::ColumnFamilyOptions& undo = space(Space::kUndo);
  undo = MakeSpaceOptions(DataMemtableBytes(memory_limit_bytes, sizes) / 2, sizes, cache);
  // With one compression for all levels, a file moves down without being rewritten. It does so at
  // once, because files in level 0 cannot be deleted whole.
  undo.compression_per_level.clear();
  undo.level0_file_num_compaction_trigger = 1;
  // The node never reads these files, so many of them are no reason to hold writes back.
  undo.level0_slowdown_writes_trigger = undo.level0_stop_writes_trigger = 1 << 20;
  space(Space::kMeta) = MakeSpaceOptions(
      std::clamp(DataMemtableBytes(memory_limit_bytes, sizes) / 4, kMiB, kMetaMemtableBytesMax),
      sizes, cache);
  return options;
}

}  // namespace eddy::storage
