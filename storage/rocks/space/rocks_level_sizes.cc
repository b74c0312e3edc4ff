#include "storage/rocks/space/rocks_level_sizes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/rocks/rocks_families.h"

namespace eddy::storage {

namespace {

uint64_t KeepIfNear(uint64_t current, uint64_t wanted) {
  return 2 * std::max(current, wanted) <= 3 * std::min(current, wanted) ? current : wanted;
}

}  // namespace

LevelSizes FitLevelSizes(const LevelSizes& current, const LevelLoad& load,
                         const FileSizes& limits) {
  // With a smaller first level, each level would hold only a table or two.
  constexpr uint64_t kFirstLevelMemtablesMin = 3;
  // Compactions cut many tables short, and the other spaces have tables too.
  constexpr uint64_t kOpenTablesPerFullTable = 4;
  const uint64_t first_level =
      std::max(load.flushed_bytes, kFirstLevelMemtablesMin * load.memtable_bytes);
  const uint64_t for_data =
      kOpenTablesPerFullTable * load.data_bytes / static_cast<uint64_t>(limits.open_tables_max);
  const uint64_t table = std::max(load.memtable_bytes, for_data);
  return {.first_level_bytes = KeepIfNear(current.first_level_bytes, first_level),
          .table_bytes =
              std::min<uint64_t>(KeepIfNear(current.table_bytes, table), limits.table_bytes)};
}

void LevelSizer::OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& flush) {
  // Backups, purges and recoveries flush whatever is there, which says nothing about the load.
  using Reason = rocksdb::FlushReason;
  const bool is_of_load = flush.flush_reason == Reason::kWriteBufferFull ||
                          flush.flush_reason == Reason::kWriteBufferManager ||
                          flush.flush_reason == Reason::kWalFull;
  if (!is_of_load || SpaceOf(flush.cf_name) != Space::kData) return;
  const std::scoped_lock lock(mutex_);
  flushed_bytes_ += flush.table_properties.data_size;
  if (++flushes_ < kFirstLevelTablesUsualMax) return;
  flushes_ = 0;
  round_bytes_ = std::exchange(flushed_bytes_, 0);
}

void LevelSizer::Adjust(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* records) {
  std::unique_lock lock(mutex_);
  const std::optional<uint64_t> flushed_bytes = std::exchange(round_bytes_, std::nullopt);
  lock.unlock();
  if (!flushed_bytes) return;
  const rocksdb::Options options = db->GetOptions(records);
  LevelLoad load{.memtable_bytes = options.write_buffer_size, .flushed_bytes = *flushed_bytes};
  db->GetIntProperty(records, rocksdb::DB::Properties::kLiveSstFilesSize, &load.data_bytes);
  const LevelSizes current{options.max_bytes_for_level_base, options.target_file_size_base};
  const LevelSizes fitted = FitLevelSizes(current, load, limits_);
  if (fitted == current) return;
  // The sizes take effect even if RocksDB cannot write its OPTIONS file.
  static_cast<void>(db->SetOptions(
      records, {{"max_bytes_for_level_base", std::to_string(fitted.first_level_bytes)},
                {"target_file_size_base", std::to_string(fitted.table_bytes)}}));
}

}  // namespace eddy::storage
