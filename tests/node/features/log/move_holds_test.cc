#include "node/features/log/move_holds.h"

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/text/words.h"
#include "node/features/commands/programs/program.h"

namespace eddy::node {
namespace {

wire::ClientRequest StepOfMove(MoveHolds::Step step) {
  const std::string mark = MoveHolds::MarkOf(1, step);
  const std::vector<std::string_view> words = {kProgramCommand, "program", "job", mark};
  return {.bucket = "redis:1", .key = "job", .action = wire::EditAction{.words = PackWords(words)}};
}

TEST(MoveHolds, HideTheCopyOfASlowMoveUntilItEnds) {
  const wire::ClientRequest read{.bucket = "redis:1", .key = "job", .action = wire::GetAction{}};
  MoveHolds holds;
  MonotonicTime now;
  const auto waits_after = [&](MoveHolds::Step step, Duration pause) {
    EXPECT_FALSE(holds.Admit(now, StepOfMove(step)));
    holds.Tick(now += pause);
    return holds.Admit(now, read).has_value();
  };
  EXPECT_FALSE(waits_after(MoveHolds::Step::kHold, MoveHolds::kHoldMax));
  EXPECT_TRUE(waits_after(MoveHolds::Step::kUse, 2 * MoveHolds::kHoldMax));
  EXPECT_FALSE(waits_after(MoveHolds::Step::kRelease, Duration{}));
  EXPECT_FALSE(waits_after(MoveHolds::Step::kUse, std::chrono::seconds(5))) << "its node has died";
}

}  // namespace
}  // namespace eddy::node
