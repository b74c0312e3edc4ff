#include "storage/rocks/rocks_options.h"

#include <cstddef>
#include <cstdint>
#include <memory>

#include <gtest/gtest.h>
#include <rocksdb/table_properties.h>

#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::storage {
namespace {

bool IsCompactedWithOneRowAmong(uint64_t delete_markers) {
  const RocksOptions options = MakeRocksOptions(RocksEngine::kMemoryLimitBytesMin);
  const rocksdb::ColumnFamilyOptions& data = options.spaces[static_cast<size_t>(Space::kData)];
  for (const auto& factory : data.table_properties_collector_factories) {
    const std::unique_ptr<rocksdb::TablePropertiesCollector> collector(
        factory->CreateTablePropertiesCollector({}));
    for (uint64_t token = 0; token < 40'000; ++token) {
      const auto type = token % delete_markers == 0 ? rocksdb::kEntryPut : rocksdb::kEntryDelete;
      EXPECT_TRUE(collector->AddUserKey(EncodeKey({token, "b", "k"}), "", type, 0, 0).ok());
    }
    if (collector->NeedCompact()) return true;
  }
  return false;
}

TEST(RocksOptions, OnlyALongRunOfDeleteMarkersStartsACompaction) {
  EXPECT_TRUE(IsCompactedWithOneRowAmong(1000));
  EXPECT_FALSE(IsCompactedWithOneRowAmong(10));
}

}  // namespace
}  // namespace eddy::storage
