#include "server/insight/verdict/recovery_window.h"

#include <chrono>

#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

WallTime AtUndoHour(int hour) { return WallTime(std::chrono::hours(hour)); }

TEST(RecoveryWindow, TheCoresOfAMachineAreMissingOnce) {
  const std::vector<UndoGap> gaps = {{.member = "n1"},
                                     {.member = "n1.core2"},
                                     {.member = "n2", .until = AtUndoHour(5)},
                                     {.member = "n3", .until = AtUndoHour(1)}};
  EXPECT_TRUE(EndOfGaps(gaps, 2) == AtUndoHour(5));
  EXPECT_TRUE(EndOfGaps(gaps, 1) == WallTime::max());
}

TEST(RecoveryWindow, NodesAreNotMissingBeforeTheyJoin) {
  const std::vector<UndoGap> gaps = {{.member = "n1", .until = AtUndoHour(1)},
                                     {.member = "n2", .until = AtUndoHour(1)},
                                     {"n3", AtUndoHour(7), AtUndoHour(7)},
                                     {"n4", AtUndoHour(8), AtUndoHour(8)}};
  EXPECT_TRUE(EndOfGaps(gaps, 2) == AtUndoHour(1));
}

}  // namespace
}  // namespace eddy::insight
