#include "storage/rocks/space/rocks_level_sizes.h"

#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "storage/rocks/rocks_families.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

LevelSizes FittedMib(uint64_t flushed_mib, uint64_t data_mib) {
  const LevelSizes fitted = FitLevelSizes({.first_level_bytes = 160 << 20, .table_bytes = 16 << 20},
                                          {.memtable_bytes = 16 << 20,
                                           .flushed_bytes = flushed_mib << 20,
                                           .data_bytes = data_mib << 20},
                                          FileSizes());
  return {.first_level_bytes = fitted.first_level_bytes >> 20,
          .table_bytes = fitted.table_bytes >> 20};
}

TEST(LevelSizes, TheFirstLevelFollowsTheFlushesUnlessItIsNearlyRight) {
  EXPECT_EQ(FittedMib(120, 0).first_level_bytes, 160U);
  EXPECT_EQ(FittedMib(55, 0).first_level_bytes, 55U);
  EXPECT_EQ(FittedMib(1, 0).first_level_bytes, 48U);
}

TEST(LevelSizes, TablesGrowWithTheDataUpToTheirLimit) {
  EXPECT_EQ(FittedMib(160, 2500).table_bytes, 16U);
  EXPECT_EQ(FittedMib(160, 4096).table_bytes, 32U);
  EXPECT_EQ(FittedMib(160, 2'000'000).table_bytes, 64U);
}

TEST(LevelSizes, OnlyTenFlushesOfRecordsUnderLoadChangeTheSizes) {
  TempDir directory;
  RocksOptions options = MakeRocksOptions(size_t{64} << 20);
  options.database.create_if_missing = true;
  const auto families = Families::Open(directory / "data", options, Families::Access::kWrite);
  ASSERT_TRUE(families.has_value());
  rocksdb::DB* const db = (*families)->db();
  LevelSizer sizer({});
  const auto first_level_after = [&](int flushes, Space space, rocksdb::FlushReason reason) {
    rocksdb::FlushJobInfo flush{};
    flush.cf_name = (*families)->Of(space)->GetName();
    flush.flush_reason = reason;
    flush.table_properties.data_size = 3 << 20;
    for (int i = 0; i < flushes; ++i) sizer.OnFlushCompleted(db, flush);
    sizer.Adjust(db, (*families)->Of(Space::kData));
    return db->GetOptions((*families)->Of(Space::kData)).max_bytes_for_level_base >> 20;
  };
  EXPECT_EQ(first_level_after(10, Space::kData, rocksdb::FlushReason::kManualFlush), 80U);
  EXPECT_EQ(first_level_after(10, Space::kMeta, rocksdb::FlushReason::kWriteBufferFull), 80U);
  EXPECT_EQ(first_level_after(9, Space::kData, rocksdb::FlushReason::kWriteBufferFull), 80U);
  EXPECT_EQ(first_level_after(1, Space::kData, rocksdb::FlushReason::kWriteBufferFull), 30U);
}

}  // namespace
}  // namespace eddy::storage
