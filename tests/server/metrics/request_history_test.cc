#include "server/metrics/request_history.h"

#include <chrono>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::server {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

class RequestHistoryTest : public ::testing::Test {
 protected:
  RequestHistoryTest() { history_.Tick(now_, latencies_, resources_); }

  void Serve(Operation operation, Duration latency, Ending ending = Ending::kOk) {
    latencies_.Ended(operation, ending, now_ - latency);
    latencies_.EndTurn(now_);
  }
  void Pass(Duration time) {
    now_ += time;
    history_.Tick(now_, latencies_, resources_);
  }

  MonotonicTime now_ = MonotonicTime() + seconds(100);
  Latencies latencies_;
  RequestHistory::Resources resources_{.processor_us = 500};
  RequestHistory history_;
};

TEST_F(RequestHistoryTest, AClosedIntervalHasTheResourcesThatItUsed) {
  resources_ = {.processor_us = 700, .resident_bytes = 4096, .disk_free_percent = 40};
  Pass(seconds(10));
  const auto intervals = history_.Read(now_, latencies_);
  ASSERT_EQ(intervals.size(), 2u);
  EXPECT_EQ(intervals[0].resources->processor_us, 200u);
  EXPECT_EQ(intervals[0].resources->resident_bytes, 4096u);
  EXPECT_EQ(intervals[0].resources->disk_free_percent, 40u);
  EXPECT_FALSE(intervals[1].resources.has_value());
}

TEST_F(RequestHistoryTest, EachRequestIsInExactlyOneInterval) {
  Serve(Operation::kGet, microseconds(100));
  Serve(Operation::kGet, microseconds(1000));
  Serve(Operation::kPut, microseconds(100), Ending::kBusy);
  Pass(seconds(10));
  Serve(Operation::kGet, microseconds(1000));
  Serve(Operation::kGet, microseconds(1000));
  Serve(Operation::kGet, microseconds(500));
  Pass(seconds(3));

  const auto intervals = history_.Read(now_, latencies_);
  ASSERT_EQ(intervals.size(), 2u);
  EXPECT_THAT(intervals[0].operations[0].latencies, ElementsAre(Pair(112u, 1u), Pair(1024u, 1u)));
  EXPECT_THAT(intervals[0].operations[1].latencies, IsEmpty());
  EXPECT_EQ(intervals[0].operations[1].failed, 1u);
  EXPECT_THAT(intervals[1].operations[0].latencies, ElementsAre(Pair(512u, 1u), Pair(1024u, 2u)));
  EXPECT_EQ(intervals[1].operations[1].failed, 0u);
  EXPECT_EQ(intervals[0].to, intervals[1].from);
  EXPECT_EQ(intervals[1].to, now_);
}

TEST_F(RequestHistoryTest, KeepsOneHourAndNoMore) {
  for (int i = 0; i < 2 * 3600; ++i) Pass(seconds(1));
  const auto intervals = history_.Read(now_, latencies_);
  EXPECT_EQ(intervals.size(), 361u);
  EXPECT_EQ(now_ - intervals.front().from, RequestHistory::kRetention);
}

TEST_F(RequestHistoryTest, AStallBecomesOneLongInterval) {
  Pass(seconds(95));
  const auto intervals = history_.Read(now_, latencies_);
  ASSERT_EQ(intervals.size(), 2u);
  EXPECT_EQ(intervals[0].to - intervals[0].from, seconds(95));
}

}  // namespace
}  // namespace eddy::server
