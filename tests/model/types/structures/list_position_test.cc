#include "model/types/structures/list_position.h"

#include <algorithm>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace eddy::types {
namespace {

// Whatever is inserted where, the order of the positions is that of the list.
RC_GTEST_PROP(ListPosition, StaysInOrderThroughAnyInserts, ()) {
  std::vector<std::string> list = {FirstPosition()};
  for (int inserts = *rc::gen::inRange(1, 200); inserts > 0; --inserts) {
    // Often at one place, so that fractions grow.
    const size_t at = *rc::gen::oneOf(rc::gen::inRange<size_t>(0, list.size() + 1),
                                      rc::gen::just(list.size() / 2));
    const std::string position = at == 0             ? PositionBefore(list.front())
                                 : at == list.size() ? PositionAfter(list.back())
                                                     : PositionBetween(list[at - 1], list[at]);
    list.insert(list.begin() + static_cast<std::ptrdiff_t>(at), position);
    RC_ASSERT(std::ranges::adjacent_find(list, std::greater_equal<>()) == list.end());
  }
}

TEST(ListPosition, GoesOnBehindConcurrentElementsOfOnePosition) {
  const std::string one = FirstPosition();
  EXPECT_GT(PositionBetween(one, one), one);
}

TEST(ListPosition, LargeValuesAddABoundedNumberOfChunks) {
  constexpr size_t kElements = 1'000'000;
  uint64_t skipped = 0;
  for (size_t elements = 0; elements < kElements; ++elements) {
    ASSERT_EQ(PositionStep(100, elements), 1u);
    skipped += PositionStep(size_t{1} << 20, elements) - 1;
  }
  EXPECT_EQ(PositionStep(size_t{1} << 20, 0), 64u);
  EXPECT_LT(skipped / 64, 5000u);
}

}  // namespace
}  // namespace eddy::types
