#include "tests/simulator/tables/item_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::sim {
namespace {

ItemOperation During(int began, int ended, ItemOperation operation) {
  operation.began = VirtualTime(Duration(began));
  operation.ended = VirtualTime(Duration(ended));
  return operation;
}

ItemOperation PutOfItem(uint64_t number, uint8_t index_key = 0) {
  return {.kind = ItemOperation::Kind::kPut, .number = number, .index_keys = {index_key}};
}

ItemOperation Finding(ItemState state) { return {.rule = "fresh", .found = state}; }

TEST(ItemHistory, AReadMayOverlapAWriteButNotGoBack) {
  std::vector history = {During(1, 9, PutOfItem(1)), During(2, 3, Finding({})),
                         During(4, 5, Finding({.writer = 1}))};
  EXPECT_EQ(CheckItemHistory(history), "");
  history.push_back(During(6, 7, Finding({})));
  EXPECT_THAT(CheckItemHistory(history), testing::StartsWith("fresh: "));
}

TEST(ItemHistory, AnUnknownWriteTakesEffectAtAnyLaterTimeButOnlyOnce) {
  const ItemOperation update{.kind = ItemOperation::Kind::kUpdate,
                             .outcome = ItemOperation::Outcome::kUnknown,
                             .number = 1};
  std::vector history = {During(1, 2, update), During(3, 4, PutOfItem(2)),
                         During(5, 6, Finding({.writer = 2})),
                         During(7, 8, Finding({.writer = 1, .updates = 1}))};
  EXPECT_EQ(CheckItemHistory(history), "");
  history.push_back(During(9, 10, Finding({.writer = 1, .updates = 2})));
  EXPECT_NE(CheckItemHistory(history), "");
}

TEST(ItemHistory, AnIndexMayMissOnlyAnItemThatLackedItsKeyDuringTheCall) {
  const ItemOperation missed{.kind = ItemOperation::Kind::kNotInIndex, .index_keys = {1}};
  const auto check = [&](uint8_t key_meanwhile) {
    return CheckItemHistory({During(1, 2, PutOfItem(1, 1)), During(3, 9, missed),
                             During(4, 5, PutOfItem(2, key_meanwhile)),
                             During(6, 7, PutOfItem(3, 1))});
  };
  EXPECT_EQ(check(2), "");
  EXPECT_NE(check(1), "");
}

TEST(ItemHistory, OnlyAnExpiredItemVanishes) {
  const auto check = [](ItemState::Life life) {
    ItemOperation put = PutOfItem(1);
    put.life = life;
    return CheckItemHistory({During(1, 2, put), During(3, 4, Finding({}))});
  };
  EXPECT_EQ(check(ItemState::Life::kExpired), "");
  EXPECT_NE(check(ItemState::Life::kRenewed), "");
  EXPECT_NE(check(ItemState::Life::kAncient), "");
}

}  // namespace
}  // namespace eddy::sim
