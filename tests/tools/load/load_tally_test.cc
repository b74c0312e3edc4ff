#include "tools/load/load_tally.h"

#include <set>

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

MonotonicTime AfterBegin(Duration since_begin) {
  return MonotonicTime(seconds(1000)) + since_begin;
}

TEST(LoadTally, AClosedLoopCountsWhatIsAnsweredAfterTheWarmUp) {
  LoadTally tally;
  tally.Done(LoadKind::kRead, false, AfterBegin(milliseconds(-50)), AfterBegin(milliseconds(-40)));
  tally.Failed(LoadErrorClass::kBusy, "full", AfterBegin(milliseconds(-50)),
               AfterBegin(milliseconds(-40)));
  tally.Begin(false, AfterBegin({}));
  tally.Done(LoadKind::kRead, false, AfterBegin(milliseconds(-5)), AfterBegin(milliseconds(5)));
  const LoadResult result = tally.End(AfterBegin(seconds(1)), AfterBegin(seconds(1)));
  EXPECT_EQ(result.operations, 1u);
  EXPECT_EQ(result.latency_us.max(), 10'000u);
  EXPECT_EQ(result.error_count(), 0u);
}

TEST(LoadTally, AnOpenLoopCountsWhatWasDueAfterTheWarmUp) {
  LoadTally tally;
  tally.Begin(true, AfterBegin({}));
  tally.Sent(AfterBegin(milliseconds(-5)), AfterBegin(milliseconds(5)));
  tally.Done(LoadKind::kRead, false, AfterBegin(milliseconds(-5)), AfterBegin(milliseconds(5)));
  tally.Sent(AfterBegin({}), AfterBegin(milliseconds(1)));
  tally.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(5)));
  tally.Sent(AfterBegin(milliseconds(1)), AfterBegin(Duration(2'001)));
  const LoadResult result = tally.End(AfterBegin(seconds(1)), AfterBegin(seconds(1)));
  EXPECT_EQ(result.operations, 1u);
  EXPECT_EQ(result.late, 1u) << "the last one alone left more than 1 ms after it was due";
}

TEST(LoadTally, EachSecondIsGivenOnce) {
  LoadTally tally;
  EXPECT_TRUE(tally.TakeSeconds(AfterBegin(seconds(-1))).empty());
  tally.Begin(false, AfterBegin({}));
  tally.Done(LoadKind::kRead, false, AfterBegin(milliseconds(100)), AfterBegin(milliseconds(200)));
  tally.Done(LoadKind::kUpdate, false, AfterBegin(milliseconds(100)),
             AfterBegin(milliseconds(999)));
  EXPECT_TRUE(tally.TakeSeconds(AfterBegin(milliseconds(999))).empty());
  tally.Failed(LoadErrorClass::kTimeout, "late", AfterBegin({}), AfterBegin(milliseconds(1'000)));
  const auto first = tally.TakeSeconds(AfterBegin(milliseconds(1'001)));
  ASSERT_EQ(first.size(), 1u);
  EXPECT_EQ(first[0].operations, 2u);
  EXPECT_EQ(first[0].errors, 0u);
  EXPECT_EQ(first[0].max_us, 899'000u);
  EXPECT_EQ(first[0].OperationsPerSecond(), 2.0);
  EXPECT_TRUE(tally.TakeSeconds(AfterBegin(milliseconds(1'001))).empty());

  const LoadResult result =
      tally.End(AfterBegin(milliseconds(3'250)), AfterBegin(milliseconds(3'250)));
  ASSERT_EQ(result.seconds.size(), 4u);
  EXPECT_EQ(result.seconds[1].errors, 1u);
  EXPECT_EQ(result.seconds[2].operations, 0u) << "a second in which nothing happened is one, too";
  EXPECT_EQ(result.seconds[2].p99_us, 0u);
  EXPECT_EQ(result.seconds[3].length, milliseconds(250));
  EXPECT_EQ(result.elapsed, milliseconds(3'250));
  EXPECT_NEAR(result.OperationsPerSecond(), 2 / 3.25, 1e-9);
}

TEST(LoadTally, ARestThatIsTooShortBelongsToTheSecondBefore) {
  LoadTally tally;
  tally.Begin(false, AfterBegin({}));
  tally.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(500)));
  tally.Done(LoadKind::kRead, false, AfterBegin(milliseconds(200)),
             AfterBegin(milliseconds(1'010)));
  tally.Failed(LoadErrorClass::kBusy, "full", AfterBegin({}), AfterBegin(milliseconds(1'020)));
  const LoadResult result =
      tally.End(AfterBegin(milliseconds(1'050)), AfterBegin(milliseconds(1'050)));
  ASSERT_EQ(result.seconds.size(), 1u);
  EXPECT_EQ(result.seconds[0].length, milliseconds(1'050));
  EXPECT_EQ(result.seconds[0].operations, 2u);
  EXPECT_EQ(result.seconds[0].errors, 1u);
  EXPECT_EQ(result.seconds[0].max_us, 810'000u);

  LoadTally little;
  little.Begin(false, AfterBegin({}));
  little.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(10)));
  EXPECT_EQ(little.End(AfterBegin(milliseconds(20)), AfterBegin(milliseconds(20))).seconds.size(),
            1u);
}

TEST(LoadTally, ErrorsAreCountedByClassWithTheFirstText) {
  LoadTally tally;
  tally.Begin(false, AfterBegin({}));
  tally.Failed(LoadErrorClass::kConnection, "reset", AfterBegin({}), AfterBegin(milliseconds(1)));
  tally.Failed(LoadErrorClass::kConnection, "closed", AfterBegin({}), AfterBegin(milliseconds(2)));
  tally.Failed(LoadErrorClass::kQuorum, "too few", AfterBegin({}), AfterBegin(milliseconds(3)));
  const LoadResult result = tally.End(AfterBegin(seconds(1)), AfterBegin(seconds(1)));
  EXPECT_EQ(result.error_count(), 3u);
  EXPECT_EQ(result.errors.at(LoadErrorClass::kConnection).count, 2u);
  EXPECT_EQ(result.errors.at(LoadErrorClass::kConnection).example, "reset");
  EXPECT_EQ(result.errors.at(LoadErrorClass::kQuorum).count, 1u);
}

TEST(LoadTally, KindsHaveLatenciesOfTheirOwn) {
  LoadTally tally;
  tally.Begin(false, AfterBegin({}));
  tally.Done(LoadKind::kRead, true, AfterBegin({}), AfterBegin(milliseconds(1)));
  tally.Done(LoadKind::kUpdate, false, AfterBegin({}), AfterBegin(milliseconds(9)));
  const LoadResult result = tally.End(AfterBegin(seconds(1)), AfterBegin(seconds(1)));
  EXPECT_EQ(result.absent, 1u);
  ASSERT_EQ(result.latency_us_of.size(), 2u);
  EXPECT_EQ(result.latency_us_of.at(LoadKind::kRead).max(), 1'000u);
  EXPECT_EQ(result.latency_us_of.at(LoadKind::kUpdate).max(), 9'000u);
}

TEST(LoadTally, ThePauseIsTheLongestTimeWithoutAnAnswer) {
  LoadTally tally;
  tally.Begin(false, AfterBegin({}));
  tally.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(100)));
  // An error is no answer.
  tally.Failed(LoadErrorClass::kQuorum, "too few", AfterBegin({}), AfterBegin(milliseconds(300)));
  tally.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(500)));
  tally.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(600)));
  const LoadResult result = tally.End(AfterBegin(milliseconds(700)), AfterBegin(milliseconds(700)));
  EXPECT_EQ(result.longest_pause, milliseconds(400));
  EXPECT_EQ(result.longest_pause_at, milliseconds(100));
  EXPECT_EQ(result.seconds.at(0).pause, milliseconds(400));
}

TEST(LoadTally, SilenceAtEitherEndIsAPauseUntilNothingIsAskedAnyMore) {
  LoadTally silent;
  silent.Begin(true, AfterBegin({}));
  const LoadResult nothing = silent.End(AfterBegin(seconds(8)), AfterBegin(seconds(3)));
  EXPECT_EQ(nothing.longest_pause, seconds(3));

  LoadTally drained;
  drained.Begin(true, AfterBegin({}));
  drained.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(100)));
  drained.Done(LoadKind::kRead, false, AfterBegin({}), AfterBegin(milliseconds(3'100)));
  const LoadResult result = drained.End(AfterBegin(seconds(8)), AfterBegin(seconds(2)));
  EXPECT_EQ(result.longest_pause, seconds(3));
  EXPECT_EQ(result.seconds.at(0).pause, milliseconds(100));
  EXPECT_EQ(result.seconds.at(1).pause, Duration{});
  EXPECT_EQ(result.seconds.at(3).pause, seconds(3)) << "it belongs to the second in which it ended";
}

TEST(LoadTally, EveryCodeHasAClassAndEveryClassAName) {
  std::set<std::string_view> names;
  for (int code = 1; IsCode(static_cast<uint8_t>(code)); code++) {
    names.insert(NameOf(LoadErrorClassOf(static_cast<Code>(code))));
  }
  EXPECT_EQ(names, (std::set<std::string_view>{"timeout", "busy", "quorum", "unknown", "storage",
                                               "refused"}));
  EXPECT_EQ(NameOf(LoadErrorClass::kConnection), "connection");
}

}  // namespace
}  // namespace eddy::tools
