#include "server/net/input_age.h"

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class InputAgeTest : public testing::Test {
 protected:
  InputAgeTest() { age_.Look(now_); }

  void Pass(Duration gap) {
    now_ += gap;
    age_.Look(now_);
  }
  // Reads so many bytes from the socket, and returns how long they count as having waited.
  Duration Read(size_t bytes, bool consumes = true) {
    backlog_.unread_bytes -= bytes;
    source_.BeginRead(now_, bytes);
    backlog_.held_bytes += bytes;
    const Duration waited = Consume(consumes ? backlog_.held_bytes : 0);
    source_.EndRead(backlog_.held_bytes);
    return waited;
  }
  Duration Consume(size_t bytes) {
    const InputAge::Scope scope = source_.Use();
    backlog_.held_bytes -= bytes;
    source_.Consumed(bytes);
    return age_.Waited();
  }
  void Send(size_t bytes) { backlog_.unread_bytes += bytes; }

  MonotonicTime now_{seconds(1000)};
  InputAge age_;
  InputAge::Backlog backlog_;
  InputAge::Source source_{&age_, [this] { return backlog_; }};
};

TEST_F(InputAgeTest, IsNothingWhileTheLoopRuns) {
  Send(10);
  for (int i = 0; i < 100; ++i) Pass(InputAge::kStallMin - Duration(1));
  EXPECT_EQ(Read(10), Duration::zero());
}

TEST_F(InputAgeTest, IsTheStallOnlyForWhatHadArrivedWhenItEnded) {
  Send(20);
  Pass(seconds(8));
  Send(10);
  EXPECT_EQ(Read(10), seconds(8));
  EXPECT_EQ(age_.Waited(), Duration::zero()) << "for a request of the node's own";
  for (int i = 0; i < 100; ++i) Pass(milliseconds(50));
  EXPECT_EQ(Read(10), seconds(8));
  EXPECT_EQ(Read(10), Duration::zero());
}

TEST_F(InputAgeTest, CountsForInputThatWasReadBeforeAnotherConnectionStalled) {
  source_.ReadAhead(10);
  Pass(seconds(8));
  source_.BeginRead(now_, 10);
  EXPECT_EQ(Consume(0), seconds(8));
}

TEST_F(InputAgeTest, CountsForTheReadThatEndsTheStall) {
  Send(10);
  now_ += seconds(8);
  EXPECT_EQ(Read(10), seconds(8));
  Send(10);
  EXPECT_EQ(Read(10), Duration::zero());
}

TEST_F(InputAgeTest, StaysWithInputThatTheSessionTakesLater) {
  Send(20);
  Pass(seconds(3));
  Read(20, /*consumes=*/false);
  EXPECT_EQ(Consume(10), seconds(3));
  EXPECT_EQ(Consume(10), seconds(3));
  Send(10);
  EXPECT_EQ(Read(10), Duration::zero());
}

TEST_F(InputAgeTest, SlowTurnsDoNotAddUp) {
  for (int i = 0; i < 50; ++i) Pass(milliseconds(250));
  Send(10);
  for (int i = 0; i < 50; ++i) Pass(milliseconds(250));
  EXPECT_EQ(Read(10), milliseconds(250));
}

TEST_F(InputAgeTest, ASteadyStreamDoesNotInheritALongStall) {
  Send(20);
  Pass(seconds(3));
  for (const Duration waited : {milliseconds(3000), milliseconds(3000), milliseconds(200)}) {
    Send(10);
    Pass(milliseconds(200));
    EXPECT_EQ(Read(10), waited);
  }
}

TEST_F(InputAgeTest, AQueuedRequestWaitsThroughLaterStallsOnly) {
  Pass(seconds(5));
  const InputAge::Arrival queued = age_.arrival();
  Pass(seconds(3));
  Pass(seconds(1));
  const InputAge::Scope scope(&age_, queued);
  EXPECT_EQ(age_.Waited(), seconds(3));
}

TEST_F(InputAgeTest, ANewConnectionHasWaitedOnlyForItsTimeInTheListenQueue) {
  now_ += seconds(8);
  Send(10);
  source_.Accepted(now_, seconds(3));
  Send(10);
  EXPECT_EQ(Read(10), seconds(3));
  EXPECT_EQ(Read(10), Duration::zero());
}

TEST_F(InputAgeTest, InputBehindAFullWindowIsOldUntilTheConnectionHasCaughtUp) {
  Send(100'000);
  Pass(seconds(8));
  Send(500'000);
  for (int i = 0; i < 6; ++i) EXPECT_EQ(Read(100'000), seconds(8));
  Send(10);
  EXPECT_EQ(Read(10), Duration::zero());
}

}  // namespace
}  // namespace eddy::server
