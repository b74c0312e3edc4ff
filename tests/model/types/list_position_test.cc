#include "model/types/list_position.h"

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

}  // namespace
}  // namespace eddy::types
