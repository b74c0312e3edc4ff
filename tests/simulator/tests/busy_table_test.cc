// A page of a table has more rows than its node takes operations at once.
#include <cstddef>
#include <cstdint>
#include <optional>

#include <gtest/gtest.h>

#include "tests/simulator/tests/directed_table.h"

namespace eddy::sim {
namespace {

class BusyTableTest : public testing::Test {
 protected:
  static constexpr NodeIndex kNode{0};
  static constexpr size_t kOperationsMax = 4;
  static constexpr size_t kItems = 80;

  void SetUp() override {
    ItemOperation put{.kind = ItemOperation::Kind::kPut, .number = 1};
    put.index_keys[0] = put.index_keys[1] = uint8_t{1};
    for (size_t item = 0; item < kItems; ++item) {
      ASSERT_TRUE(table_.Call<tables::ItemResult>(kNode, [&](server::TableService* service) {
        const server::TableRef table = service->catalogue().Find(kScratchTable);
        return service->writer().Write({table, WriteOf(item, put)}, {});
      }));
    }
  }

  size_t ItemsInIndex(size_t index) {
    const server::TableRef table = table_.Definition(kNode);
    server::PageRequest request{.table = table, .index = &table->indexes.at(index)};
    size_t items = 0;
    do {
      const auto page = table_.Call<server::ItemPage>(kNode, [&](server::TableService* service) {
        return service->reader().Scan(request, {});
      });
      if (!page) {
        ADD_FAILURE() << page.error().text;
        break;
      }
      items += page->items.size();
      request.start = page->last_key;
    } while (!request.start.empty());
    return items;
  }

  DirectedTable table_{PlantedBug::kNone, Duration(), kOperationsMax};
};

TEST_F(BusyTableTest, APageWaitsForTheReadsThatItHasBegun) { EXPECT_EQ(ItemsInIndex(0), kItems); }

TEST_F(BusyTableTest, ABackfillEndsWithSmallerPages) {
  table_.Change(kNode, [](std::optional<insight::Table>* table) {
    (*table)->indexes.push_back(DefinitionOfIndex(1));
    return Status();
  });
  ASSERT_TRUE(table_.RunUntil([&] { return table_.Definition(kNode)->indexes.at(1).id != 0; }));
  EXPECT_EQ(ItemsInIndex(1), kItems);
}

}  // namespace
}  // namespace eddy::sim
