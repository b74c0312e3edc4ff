#include "server/api/dynamodb/tables/expiry_schedule.h"

#include <chrono>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

WallTime AtSecond(int second) { return WallTime(std::chrono::seconds(second)); }

TEST(ExpirySchedule, KeepsTheEarlierTimeOfAKeyUntilItIsRemoved) {
  ExpirySchedule schedule(AtSecond(1000));
  schedule.SetBytesMax(1000);
  for (const int second : {7, 5, 9}) schedule.Add("a", {AtSecond(second), {0}});
  EXPECT_FALSE(schedule.HasDueItem(AtSecond(4)));
  EXPECT_TRUE(schedule.HasDueItem(AtSecond(5)));
  schedule.Remove("a");
  EXPECT_FALSE(schedule.HasDueItem(AtSecond(999)));
  EXPECT_FALSE(schedule.DuePartition(AtSecond(999), {true}));
}

TEST(ExpirySchedule, APartitionIsDueWithTheFirstItemThatFoundNoMemory) {
  ExpirySchedule schedule(AtSecond(1000));
  schedule.SetBytesMax(1000);
  for (int i = 0; i < 100; ++i) {
    const int second = i * 37 % 100;
    schedule.Add(std::to_string(second), {AtSecond(second), {1}});
  }
  int kept = 0;
  for (; schedule.HasDueItem(AtSecond(100)); ++kept) {
    EXPECT_EQ(schedule.TakeItem().first, std::to_string(kept));
  }
  EXPECT_TRUE(kept > 0 && kept < 10);
  EXPECT_FALSE(schedule.DuePartition(AtSecond(kept - 1), {true, true}));
  EXPECT_FALSE(schedule.DuePartition(AtSecond(kept), {true, false}));
  EXPECT_EQ(schedule.DuePartition(AtSecond(kept), {true, true}).value().value, 1U);
}

TEST(ExpirySchedule, PartitionsThatStayDueTakeTurns) {
  ExpirySchedule schedule(AtSecond(0));
  for (const uint32_t expected : {0U, 2U, 0U}) {
    const ring::PartitionId due = schedule.DuePartition(AtSecond(1), {true, false, true}).value();
    EXPECT_EQ(due.value, expected);
    schedule.BeginRead(due, AtSecond(0));
  }
}

}  // namespace
}  // namespace eddy::server
