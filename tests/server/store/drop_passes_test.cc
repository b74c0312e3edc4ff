#include "server/store/drop_passes.h"

#include <chrono>
#include <cstdint>
#include <optional>

#include <gtest/gtest.h>

#include "storage/records/key.h"

namespace eddy::server {
namespace {

class DropPassesTest : public testing::Test {
 protected:
  static constexpr uint64_t kBytesPerMs = 1024;

  int64_t PauseMs(const char* bucket, unsigned percent = 100) {
    return drops_.Pause(now_, bucket, {.bytes_per_second = kBytesPerMs * 1000, .percent = percent})
        .count();
  }
  static wire::KeyListReply PageUntil(uint64_t token) {
    wire::KeyListReply page;
    page.cursor = storage::FirstKeyOf(token);
    return page;
  }

  DropPasses drops_;
  MonotonicTime now_{std::chrono::hours(1)};
};

TEST_F(DropPassesTest, AllDropsShareOneRateThatCountsBytesAndKeys) {
  EXPECT_EQ(PauseMs("a"), 0);
  wire::KeyListReply page = PageUntil(7);
  page.keys.resize(25);
  drops_.NotePage("a", page, 100 * kBytesPerMs);
  EXPECT_EQ(PauseMs("a"), 200);
  now_ += std::chrono::milliseconds(150);
  EXPECT_EQ(PauseMs("b"), 50);
  now_ += std::chrono::milliseconds(50);
  EXPECT_EQ(PauseMs("a"), 0);
}

TEST_F(DropPassesTest, YieldsToClientsDownToAQuarterAndIsAskedAgainSoon) {
  PauseMs("a");
  drops_.NotePage("a", PageUntil(7), 100 * kBytesPerMs);
  EXPECT_EQ(PauseMs("a", 50), 200);
  EXPECT_EQ(PauseMs("a", 3), 400);
  drops_.NotePage("a", PageUntil(8), 5000 * kBytesPerMs);
  EXPECT_EQ(PauseMs("a"), DropPasses::kPauseMax.count());
}

TEST_F(DropPassesTest, OtherListingsAreNeitherShownNorCounted) {
  drops_.NotePage("other", PageUntil(7), 100 * kBytesPerMs);
  EXPECT_EQ(drops_.Position(now_), std::nullopt);
  PauseMs("a");
  drops_.NotePage("other", PageUntil(8), 100 * kBytesPerMs);
  EXPECT_EQ(PauseMs("a"), 0);
}

TEST_F(DropPassesTest, APassEndsWithItsLastPageOrWhenItsClientIsGone) {
  PauseMs("a");
  PauseMs("b");
  drops_.NotePage("a", PageUntil(7), 0);
  drops_.NotePage("b", PageUntil(9), 0);
  EXPECT_EQ(drops_.Position(now_), 7U);
  drops_.NotePage("a", {}, uint64_t{1} << 40);
  EXPECT_EQ(drops_.Position(now_), 9U);
  now_ += DropPasses::kAbandonedAfter;
  EXPECT_EQ(drops_.Position(now_), std::nullopt);
  EXPECT_EQ(PauseMs("c"), 0) << "a later drop does not wait for those that have ended";
}

}  // namespace
}  // namespace eddy::server
