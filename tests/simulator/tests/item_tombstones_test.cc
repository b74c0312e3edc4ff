// The tombstone of an item keeps the outcome of an SDK's request for ten minutes, which is longer
// than the run of a seed.
#include <chrono>
#include <cstddef>
#include <string>

#include <gtest/gtest.h>

#include "storage/features/voted/outcomes.h"
#include "storage/records/key.h"
#include "tests/simulator/tests/directed_table.h"

namespace eddy::sim {
namespace {

void DeleteItemAsAnSdk(DirectedTable* table) {
  table->Write(NodeIndex{0}, {.kind = ItemOperation::Kind::kPut, .number = 1});
  table->Write(NodeIndex{0}, {.kind = ItemOperation::Kind::kDelete, .number = 2},
               {.id = {.client = 7, .sequence = 7}});
}

size_t StoredCopiesOfItems(DirectedTable* table) {
  const std::string bucket = table->Definition(NodeIndex{0})->Bucket();
  size_t copies = 0;
  for (NodeIndex index; index.value < 3; ++index.value) {
    for (const auto& [key, record] : table->At(index).RowsOfTables()) {
      if (storage::BucketIn(key) == bucket) ++copies;
    }
  }
  return copies;
}

TEST(ItemTombstones, StayForTheRetriesOfAnSdkAndThenGo) {
  DirectedTable table(PlantedBug::kNone, /*reap_after=*/std::chrono::seconds(5));
  DeleteItemAsAnSdk(&table);
  table.RunFor(storage::Outcomes::kKeptFor - std::chrono::seconds(5));
  EXPECT_EQ(StoredCopiesOfItems(&table), 3U);
  EXPECT_TRUE(table.RunUntil([&] { return StoredCopiesOfItems(&table) == 0; }));
  EXPECT_FALSE(table.At(NodeIndex{0}).HoldsTombstones());
}

TEST(ItemTombstones, ThatStayLongerAreReported) {
  DirectedTable table(PlantedBug::kNone, /*reap_after=*/{});
  DeleteItemAsAnSdk(&table);
  table.RunFor(storage::Outcomes::kKeptFor - std::chrono::seconds(5));
  EXPECT_FALSE(table.At(NodeIndex{0}).HoldsTombstones());
  table.RunFor(std::chrono::seconds(10));
  EXPECT_TRUE(table.At(NodeIndex{0}).HoldsTombstones());
}

}  // namespace
}  // namespace eddy::sim
