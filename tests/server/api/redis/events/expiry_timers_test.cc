#include "server/api/redis/events/expiry_timers.h"

#include <chrono>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "model/types/reply.h"
#include "server/api/redis/events/key_watch.h"
#include "server/api/redis/events/spilled_timers.h"
#include "server/api/redis/events/timer_copies.h"
#include "server/api/redis/events/timer_queue.h"
#include "server/api/redis/events/timer_recovery.h"
#include "tests/server/fake_front.h"

namespace eddy::server {
namespace {

TimerSpace SmallTimerSpace() { return {testing::TempDir(), 64 << 10}; }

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
  TimerCopies crashed(SmallTimerSpace());
  crashed.NoteSet({{"redis", "published"}, at});
  crashed.NoteSet({{"redis", "lost"}, at});
  crashed.NoteEnded({{"redis", "published"}, at});
  TimerCopies next({testing::TempDir(), 0});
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
  SpilledTimers timers(SmallTimerSpace());
  for (int i = 0; i < kTimers; ++i)
    timers.Add({{"redis", name(i * 7 % kTimers)}, at(i * 7 % kTimers)});
  for (int i = 0; i < kTimers; ++i) {
    ASSERT_EQ(timers.TakeDue(at(i)).value().place.second, name(i));
    ASSERT_FALSE(timers.TakeDue(at(i)).has_value());
  }
}

TEST(TimerQueue, KeepsEveryTimerWithinItsMemory) {
  constexpr int kTimers = 3000;
  const auto timer = [](int number) {
    return TimerQueue::Expiry{{"redis", std::to_string(number)},
                              WallTime(std::chrono::milliseconds(number))};
  };
  const TimerSpace space = SmallTimerSpace();
  TimerQueue timers(space);
  for (int i = 0; i < 2 * kTimers; ++i) {
    timers.Add(timer(i * 7 % kTimers));
    ASSERT_LE(timers.usage().memory_bytes, space.memory_bytes);
  }
  EXPECT_GT(timers.usage().file_bytes, 0U);
  for (int i = 0; i < kTimers; ++i) {
    if (i % 3 == 0) {
      timers.Remove(timer(i));
    } else {
      ASSERT_EQ(timers.TakeDue(timer(i).at).value().place, timer(i).place);
    }
    ASSERT_FALSE(timers.TakeDue(timer(i).at).has_value());
    ASSERT_LE(timers.usage().memory_bytes, space.memory_bytes);
  }
  EXPECT_EQ(timers.usage().memory_bytes + timers.usage().file_bytes + timers.usage().dropped, 0U);
}

TEST(TimerQueue, WithoutAFileKeepsTheEarliestAndCountsTheOthers) {
  TimerQueue timers({testing::TempDir() + "/no such directory", 4096});
  for (int i = 100; i > 0; --i) {
    timers.Add({{"redis", std::to_string(i)}, WallTime(std::chrono::seconds(i))});
  }
  EXPECT_EQ(timers.TakeDue(WallTime(std::chrono::seconds(1))).value().place.second, "1");
  size_t left = 0;
  while (timers.TakeAny()) ++left;
  EXPECT_LT(left, 20U);
  EXPECT_EQ(left + timers.usage().dropped, 99U);
}

TEST(KeyWatch, AFullTimerFileLeavesOnlyLateExpiriesOfALogToTheReaper) {
  FakeFront front;
  RespEvents events = RespEvents::Parse("Ex").value();
  KeyWatch watch(&front, &events, {testing::TempDir(), 8192}, nullptr,
                 [](std::string_view) { return node::LoggedEvents::kAll; });
  for (int i = 0; i < 4000; ++i) {
    watch.NoteExpiry({"redis:0", std::string(500, 'k') + std::to_string(i)},
                     front.wall + std::chrono::hours(1 + i));
  }
  EXPECT_GT(watch.usage().dropped, 0U);
  EXPECT_LT(watch.usage().file_bytes, 129U * 8192);
  watch.NoteExpiry({"redis:0", "soon"}, front.wall + std::chrono::seconds(1));
  watch.Tick(front.wall + std::chrono::seconds(2));
  ASSERT_EQ(front.waiting.size(), 1U);
  EXPECT_EQ(front.waiting.front().first.key, "soon");
}

TEST(KeyWatch, ATimerOfFieldsSurvivesTheFileARestartAndAFailedRead) {
  FakeFront front;
  RespEvents events;
  const auto logged = [](std::string_view) { return node::LoggedEvents::kAll; };
  KeyWatch before(&front, &events, {testing::TempDir(), 0}, nullptr, logged);
  before.Follow(cluster::Settings());
  const std::vector<std::string_view> fields = {"f"};
  events.on_field_expiry({"redis:0", "hash"}, fields, front.wall + std::chrono::seconds(1));
  EXPECT_GT(before.usage().file_bytes, 0U);

  KeyWatch after(&front, &events, SmallTimerSpace(), nullptr, logged);
  after.Restore(before.Save(), /*has_crashed=*/false);
  for (int read = 0; read < 2; ++read) {
    after.Tick(front.wall += std::chrono::seconds(1));
    ASSERT_EQ(front.waiting.size(), 1U);
    EXPECT_EQ(front.waiting.front().first.key, "hash");
    front.Reply({.error = Error{Code::kTimeout, "no leader"}});
  }
}

class TimerRecoveryTest : public testing::Test {
 protected:
  static constexpr WallTime kExpiry{std::chrono::seconds(20)};

  TimerRecoveryTest() { recovery_.Begin(); }

  // Both databases have `keys_`, which all expire at once. The key "damaged" cannot be read.
  wire::ClientReply ReplyTo(const wire::ClientRequest& request) const {
    wire::ClientReply reply;
    types::ReplyWriter writer(&reply.result);
    if (request.key == "damaged") {
      reply.error = Error{Code::kCorruption, "damaged"};
    } else if (!std::holds_alternative<wire::ListAction>(request.action)) {
      writer.Integer(kExpiry.time_since_epoch().count());
    } else {
      writer.Array(1 + keys_.size());
      writer.Integer(0);
      for (const std::string& key : keys_) writer.Bulk(key);
    }
    return reply;
  }
  void Pass(std::chrono::milliseconds time) {
    front_.wall += time;
    front_.monotonic += time;
  }
  void RunFor(std::chrono::seconds time) {
    for (const WallTime end = front_.wall + time; front_.wall < end;) {
      recovery_.Tick(front_.layout().members().front().id);
      while (!front_.waiting.empty()) front_.Reply(ReplyTo(front_.waiting.front().first));
      while (const auto due = recovery_.TakeDue(front_.wall)) used_.insert(due->place);
      Pass(std::chrono::milliseconds(50));
    }
  }

  FakeFront front_;
  TimerRecovery recovery_{&front_, SmallTimerSpace(), [](std::string_view bucket) {
                            return bucket != "redis" && bucket != "redis:1";
                          }};
  std::vector<std::string> keys_ = {"lost"};
  std::multiset<ExpiryTimers::Place> used_;
  const std::multiset<ExpiryTimers::Place> lost_ = {{"redis", "lost"}, {"redis:1", "lost"}};
};

TEST_F(TimerRecoveryTest, EndsThatAreReportedDuringAStallCancelTimersInTheFile) {
  for (int i = 0; i < 3000; ++i) keys_.push_back(std::string(500, 'k') + std::to_string(i));
  RunFor(std::chrono::seconds(10));
  Pass(std::chrono::seconds(30));
  RunFor(std::chrono::seconds(1));
  for (const char* bucket : {"redis", "redis:1"}) {
    for (size_t i = 1; i < keys_.size(); ++i) recovery_.NoteEnded({{bucket, keys_[i]}, kExpiry});
  }
  RunFor(std::chrono::seconds(10));
  EXPECT_TRUE(used_ == lost_) << used_.size() << " timers were used";
  EXPECT_TRUE(recovery_.is_done());
}

TEST_F(TimerRecoveryTest, AnEndCancelsATimerThatTheWalkFindsMuchLater) {
  keys_.emplace_back("ended");
  recovery_.Tick(front_.layout().members().front().id);
  while (!front_.waiting.empty()) front_.Reply(ReplyTo(front_.waiting.front().first));
  for (const char* bucket : {"redis", "redis:1"}) recovery_.NoteEnded({{bucket, "ended"}, kExpiry});
  for (int second = 0; second < 60; ++second) {
    Pass(std::chrono::seconds(1));
    ASSERT_FALSE(recovery_.TakeDue(front_.wall).has_value());
  }
  RunFor(std::chrono::seconds(10));
  EXPECT_EQ(used_, lost_);
}

TEST_F(TimerRecoveryTest, AKeyThatCannotBeReadHoldsUpNoOther) {
  keys_.emplace_back("damaged");
  RunFor(std::chrono::seconds(30));
  EXPECT_EQ(used_, lost_);
  EXPECT_FALSE(recovery_.is_done());
  RunFor(std::chrono::minutes(11));
  EXPECT_TRUE(recovery_.is_done());
}

}  // namespace
}  // namespace eddy::server
