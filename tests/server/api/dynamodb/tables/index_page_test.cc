#include "server/api/dynamodb/tables/index_page.h"

#include <cstddef>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "base/ordered_bucket.h"

namespace eddy::server {
namespace {

class IndexPageTest : public testing::Test {
 protected:
  using Kind = tables::SortCondition::Kind;

  static std::string Key(char sort) {
    return tables::RangeOf("ann", {.kind = Kind::kEqual, .value = std::string(1, sort)}).from;
  }
  static IndexPage PageFromBToF(bool descends, size_t bytes_max = 10'000) {
    const OrderedBucket bucket{.kind = OrderedBucket::Kind::kIndex, .id = 2, .parent = ""};
    const tables::KeyRange keys =
        tables::RangeOf("ann", {.kind = Kind::kBetween, .value = "b", .upper = "f"});
    return {RowRange::OfKeys(bucket.Name(), keys, descends), bytes_max};
  }
  // Adds an item for each letter, and returns the letters of the page so far.
  std::string Show(IndexPage* page, std::string_view letters, std::string_view reached) {
    for (const char sort : letters) {
      const std::string text = tables::MakeValue(tables::Type::kString, std::string(100, sort));
      page->Add(Key(sort), tables::MakeMap({{"text", tables::Value(text)}}));
    }
    while (const auto next = page->Take(reached)) shown_.insert(next->rank, 1, next->item.back());
    return shown_;
  }

 private:
  std::string shown_;
};

TEST_F(IndexPageTest, PlacesItemsThatHaveMovedEitherWayWithinTheRange) {
  IndexPage page = PageFromBToF(/*descends=*/false);
  EXPECT_EQ(Show(&page, "fc", Key('c')), "c");
  EXPECT_EQ(Show(&page, "abg", Key('d')), "bc");
  EXPECT_EQ(Show(&page, "e", ""), "bcef");
}

TEST_F(IndexPageTest, KeepsADescendingOrder) {
  IndexPage page = PageFromBToF(/*descends=*/true);
  EXPECT_EQ(Show(&page, "be", Key('e')), "e");
  EXPECT_EQ(Show(&page, "fg", ""), "feb");
}

TEST_F(IndexPageTest, HoldsOnlyWhatFillsThePage) {
  IndexPage page = PageFromBToF(/*descends=*/false, 150);
  EXPECT_EQ(Show(&page, "fced", ""), "cd");
}

}  // namespace
}  // namespace eddy::server
