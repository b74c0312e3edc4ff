// Promises of the budget that background work shares (Dynamo, section 6.5).
#include "node/background/background_budget.h"

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kItem = 1'000;

MonotonicTime At(Duration since) { return MonotonicTime(since); }

// How many bytes may go in a second, asking every millisecond, each item answered at once.
size_t BytesIn(BackgroundBudget* budget, seconds from) {
  size_t bytes = 0;
  for (milliseconds ms{0}; ms < seconds(1); ++ms) {
    while (budget->Take(At(from + ms), kItem)) {
      budget->Return(kItem);
      bytes += kItem;
    }
  }
  return bytes;
}

TEST(BackgroundBudget, FollowsANewRate) {
  BackgroundBudget budget({.bytes_per_second = 1'000'000});
  BytesIn(&budget, seconds(1));
  budget.SetRate(100'000);
  EXPECT_EQ((BytesIn(&budget, seconds(2)) + 5'000) / 10'000, 10U);
  budget.SetRate(4'000'000);
  EXPECT_EQ((BytesIn(&budget, seconds(3)) + 50'000) / 100'000, 40U);
}

TEST(BackgroundBudget, KeepsToItsRate) {
  BackgroundBudget budget({.bytes_per_second = 1'000'000});
  BytesIn(&budget, seconds(1));
  EXPECT_NEAR(static_cast<double>(BytesIn(&budget, seconds(2))), 1e6, 2e4);
}

TEST(BackgroundBudget, TheGreatestLimitHoldsNothingUpHoweverLongItWasIdle) {
  BackgroundBudget budget({.bytes_per_second = uint64_t{1} << 40});
  for (const seconds at : {seconds(1), seconds(60), seconds(3'600)}) {
    EXPECT_TRUE(budget.Take(At(at), kItem));
    budget.Return(kItem);
  }
}

TEST(BackgroundBudget, GivesBackWhatAnItemDidNotUse) {
  BackgroundBudget budget({.bytes_per_second = 1'000'000});
  ASSERT_TRUE(budget.Take(At(seconds(1)), 500'000));
  EXPECT_FALSE(budget.Take(At(seconds(1)), kItem)) << "the rate of half a second is used";
  budget.Return(500'000, kItem);
  EXPECT_EQ(budget.bytes_in_flight(), 0u);
  EXPECT_TRUE(budget.Take(At(seconds(1)), kItem));
}

TEST(BackgroundBudget, BoundsWhatIsOnItsWay) {
  BackgroundBudget budget(
      {.bytes_per_second = 0, .bytes_in_flight_max = 3 * kItem, .items_in_flight_max = 2});
  EXPECT_TRUE(budget.Take(At(seconds(1)), kItem));
  EXPECT_TRUE(budget.Take(At(seconds(1)), kItem));
  EXPECT_FALSE(budget.Take(At(seconds(1)), kItem)) << "two items are all";
  budget.Return(kItem);
  EXPECT_FALSE(budget.Take(At(seconds(1)), 5 * kItem)) << "too many bytes";
  budget.Return(kItem);
  EXPECT_TRUE(budget.Take(At(seconds(1)), 5 * kItem)) << "alone it may go, or it never could";
}

// A second in which so many clients' requests take so long, and background work is done or not.
void Live(BackgroundBudget* budget, seconds from, int requests, Duration latency, bool works) {
  for (milliseconds ms{0}; ms < seconds(1); ms += milliseconds(5)) {
    for (int i = 0; i < requests / 200; ++i) budget->OnForeground(latency);
    if (works && budget->Take(At(from + ms), kItem)) budget->Return(kItem);
    budget->Tick(At(from + ms));
  }
}

TEST(BackgroundBudget, GivesWayWhileClientsFeelItAndComesBackAfterwards) {
  BackgroundBudget budget({.bytes_per_second = 1'000'000, .foreground_p99_max = milliseconds(10)});
  seconds now{1};
  for (; now < seconds(5); ++now) Live(&budget, now, 1'000, milliseconds(50), true);
  const size_t slowed = BytesIn(&budget, now++);
  EXPECT_LT(slowed, 100'000u);
  EXPECT_GT(slowed, 10'000u) << "repair never stands still";
  for (; now < seconds(20); ++now) Live(&budget, now, 1'000, milliseconds(1), true);
  EXPECT_EQ(budget.share(), BackgroundBudget::kWhole);
}

TEST(BackgroundBudget, IsFeltWhereRequestsTakeLongerThanClientsAreUsedTo) {
  for (const milliseconds used_to : {milliseconds(4), milliseconds(8)}) {
    BackgroundBudget budget({.foreground_p99_max = milliseconds(50)});
    seconds now{1};
    for (; now < seconds(5); ++now) Live(&budget, now, 1'000, used_to, false);
    EXPECT_EQ(budget.held_back(), 0u);
    for (; now < seconds(14); ++now) Live(&budget, now, 1'000, milliseconds(9), true);
    EXPECT_EQ(budget.held_back() > 0, used_to == milliseconds(4));
    // What they were used to so long ago says nothing any more.
    for (; now < seconds(700); ++now) Live(&budget, now, 1'000, milliseconds(9), true);
    EXPECT_EQ(budget.held_back(), 0u);
  }
}

TEST(BackgroundBudget, BeginsLowWhereThereAreClients) {
  for (const int requests : {0, 1'000}) {
    BackgroundBudget budget({.bytes_per_second = 1'000'000});
    seconds now{1};
    for (; now < seconds(5); ++now) Live(&budget, now, requests, milliseconds(1), false);
    EXPECT_EQ(budget.share(), BackgroundBudget::kWhole) << "nothing is held back yet";
    const size_t first = BytesIn(&budget, now);
    if (requests == 0) {
      EXPECT_GT(first, 900'000u);
    } else {
      EXPECT_LT(first, 100'000u);
      for (; now < seconds(15); ++now) Live(&budget, now, requests, milliseconds(1), true);
      EXPECT_EQ(budget.share(), BackgroundBudget::kWhole) << "they do not feel it";
    }
  }
}

TEST(BackgroundBudget, IsJudgedByWhatAFewRequestsTakeOnlyInTheLongRun) {
  BackgroundBudget budget({.foreground_p99_max = milliseconds(10)});
  budget.OnForeground(milliseconds(50));
  budget.Tick(At(seconds(5)));
  EXPECT_EQ(budget.held_back(), 0u);
  budget.Tick(At(seconds(10)));
  EXPECT_GT(budget.held_back(), 0u);
}

TEST(BackgroundBudget, HoldsBackAsMuchAsThoseThatItCopiesFromForAWhile) {
  BackgroundBudget budget({.bytes_per_second = 1'000'000});
  budget.Tick(At(seconds(10)));
  budget.Spare(128);
  budget.Spare(0);
  EXPECT_EQ(budget.share(), BackgroundBudget::kWhole / 2);
  EXPECT_EQ(budget.held_back(), 0u) << "it has no clients that feel anything";
  budget.Spare(255);
  EXPECT_GT(BytesIn(&budget, seconds(11)), 10'000u) << "repair never stands still";
  budget.Tick(At(seconds(12)));
  EXPECT_LT(budget.share(), BackgroundBudget::kWhole);
  budget.Tick(At(seconds(14)));
  EXPECT_EQ(budget.share(), BackgroundBudget::kWhole);
}

TEST(BackgroundBudget, AnOverdueRepairKeepsAQuarterOfTheRate) {
  BackgroundBudget budget({});
  budget.Spare(BackgroundBudget::kWhole);
  budget.SetRepairOverdue(true);
  EXPECT_EQ(budget.share(), BackgroundBudget::kWhole / 4);
  budget.SetRepairOverdue(false);
  EXPECT_EQ(budget.share(), BackgroundBudget::kWhole / 32);
}

}  // namespace
}  // namespace eddy::node
