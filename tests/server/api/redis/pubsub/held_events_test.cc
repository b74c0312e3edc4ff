#include "server/api/redis/pubsub/held_events.h"

#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class HeldEventsTest : public testing::Test {
 protected:
  static constexpr ring::RegionMask kReaders = 0b110;

  static MonotonicTime At(int seconds) {
    return MonotonicTime(std::chrono::seconds(100 + seconds));
  }
  ring::RegionMask Hold(int seconds, const std::string& key) {
    return events_.Hold(At(seconds), {.channel = "__keyevent@0__:set", .message = key});
  }

  node::RegionCopy copy_{.region = {1}, .readers = kReaders, .arrived_until = At(0)};
  std::vector<std::string> sent_;
  HeldEvents events_{[this](std::string_view /*bucket*/) { return std::vector{copy_}; },
                     [this](const wire::Publication& event, ring::RegionMask to) {
                       EXPECT_EQ(to, kReaders);
                       sent_.push_back(event.message);
                     }};
};

TEST_F(HeldEventsTest, AnEventLeavesWhenItsWriteHasArrived) {
  EXPECT_EQ(events_.Hold(At(1), {.channel = "news", .message = "text"}), 0);
  EXPECT_EQ(Hold(1, "a"), kReaders);
  Hold(3, "b");
  events_.Tick(At(60));
  EXPECT_TRUE(sent_.empty());
  copy_.arrived_until = At(2);
  events_.Tick(At(60));
  EXPECT_EQ(sent_, std::vector<std::string>{"a"});
}

TEST_F(HeldEventsTest, WithoutALagAnEventWaitsForALimitedTime) {
  copy_.arrived_until.reset();
  Hold(1, "a");
  events_.Tick(At(10));
  EXPECT_TRUE(sent_.empty());
  events_.Tick(At(12));
  EXPECT_EQ(sent_.size(), 1U);
}

TEST_F(HeldEventsTest, ALongCutDropsTheOldestEvents) {
  for (const char letter : {'a', 'b', 'c'}) Hold(1, std::string(HeldEvents::kBytesMax / 3, letter));
  copy_.arrived_until = At(2);
  events_.Tick(At(2));
  ASSERT_EQ(sent_.size(), 2U);
  EXPECT_EQ(sent_.front().front(), 'b');
}

}  // namespace
}  // namespace eddy::server
