#include "server/expiry_timers.h"

#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "server/spilled_timers.h"
#include "server/timer_copies.h"

namespace eddy::server {
namespace {

TEST(ExpiryTimers, RenewalsTakeNoRoomFromOtherKeys) {
  const auto at = [](int milliseconds) {
    return WallTime(std::chrono::milliseconds(milliseconds));
  };
  constexpr int kLast = 300'000;
  ExpiryTimers timers;
  for (int time = 1; time <= kLast; ++time) timers.Add({{"redis", "session"}, at(time)});
  timers.Add({{"redis", "timer"}, at(10)});
  EXPECT_FALSE(timers.TakeDue(at(9)).has_value());
  EXPECT_EQ(timers.TakeDue(at(10)).value().place.second, "timer");

  std::vector<WallTime> checked;
  while (const auto due = timers.TakeDue(at(kLast))) checked.push_back(due->at);
  ASSERT_EQ(checked.size(), ExpiryTimers::kExpiriesPerKeyMax);
  EXPECT_EQ(checked.back(), at(kLast));
}

TEST(TimerCopies, OnlyATimerThatItsNodeHasNotEndedIsUsed) {
  const WallTime at{std::chrono::hours(1)};
  TimerCopies crashed;
  crashed.NoteSet({{"redis", "published"}, at});
  crashed.NoteSet({{"redis", "lost"}, at});
  crashed.NoteEnded({{"redis", "published"}, at});
  TimerCopies next;
  std::string ended;
  next.Receive(crashed.TakeNotice(), /*keeps_copies=*/true,
               [&](const TimerCopies::Expiry& expiry) { ended += expiry.place.second; });
  EXPECT_EQ(ended, "published");
  EXPECT_FALSE(next.TakeDue(at).has_value());
  EXPECT_EQ(next.TakeDue(at + TimerCopies::kUsedAfter).value().place.second, "lost");
  EXPECT_FALSE(next.TakeDue(at + TimerCopies::kUsedAfter).has_value());
}

TEST(SpilledTimers, EachReturnsFromTheFileWhenItIsDue) {
  constexpr int kTimers = 10'000;
  const auto at = [](int number) { return WallTime(std::chrono::milliseconds(number)); };
  const auto name = [](int number) { return std::string(1000, 'k') + std::to_string(number); };
  SpilledTimers timers;
  timers.set_directory(testing::TempDir());
  for (int i = 0; i < kTimers; ++i)
    timers.Add({{"redis", name(i * 7 % kTimers)}, at(i * 7 % kTimers)});
  for (int i = 0; i < kTimers; ++i) {
    ASSERT_EQ(timers.TakeDue(at(i)).value().place.second, name(i));
    ASSERT_FALSE(timers.TakeDue(at(i)).has_value());
  }
}

}  // namespace
}  // namespace eddy::server
