#include "tools/chaos/chaos_queue_judge.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

class ChaosQueueJudge : public ::testing::Test {
 protected:
  using enum ChaosQueueCommand::Kind;
  using enum ChaosOperation::Outcome;

  static std::string Broken(const std::vector<ChaosQueueCommand>& history, bool complete = true) {
    const auto violations = JudgeQueues(history, complete);
    return violations.empty() ? "" : violations.front().promise;
  }

  const ChaosQueueCommand push_{.kind = kPush, .name = "a"};
  const ChaosQueueCommand pop_{.kind = kPop, .name = "a"};
  const ChaosQueueCommand left_{.kind = kLeft, .name = "a"};
};

TEST_F(ChaosQueueJudge, OnlyAPopOfUnknownOutcomeExcusesALostJob) {
  EXPECT_EQ(Broken({push_, pop_}), "");
  EXPECT_EQ(Broken({push_, left_}), "");
  EXPECT_EQ(Broken({push_}), "no job is lost");
  EXPECT_EQ(Broken({push_}, false), "");
  EXPECT_EQ(Broken({push_, {.kind = kPop, .outcome = kUnknown}}), "");
  EXPECT_EQ(Broken({push_, {.kind = kPop, .outcome = kNotDone}}), "no job is lost");
  EXPECT_EQ(Broken({push_, {.kind = kMove, .outcome = kUnknown}}), "no job is lost");
  EXPECT_EQ(Broken({push_, {.kind = kPop, .linearizable = true, .outcome = kUnknown}}),
            "no job is lost");
}

TEST_F(ChaosQueueJudge, APushOfUnknownOutcomeMayBeStoredAndARefusedOneMayNot) {
  const ChaosQueueCommand unknown{.kind = kPush, .outcome = kUnknown, .name = "a"};
  EXPECT_EQ(Broken({unknown}), "");
  EXPECT_EQ(Broken({unknown, left_}), "");
  EXPECT_EQ(Broken({{.kind = kPush, .outcome = kNotDone, .name = "a"}, left_}),
            "no job from nowhere");
  EXPECT_EQ(Broken({pop_}), "no job from nowhere");
}

TEST_F(ChaosQueueJudge, OnlyAnEventualDatabaseMayDuplicateAJob) {
  std::vector<ChaosQueueCommand> history = {push_, pop_, left_};
  EXPECT_EQ(Broken(history), "");
  for (ChaosQueueCommand& command : history) command.linearizable = true;
  EXPECT_EQ(Broken(history), "no job twice");
}

TEST_F(ChaosQueueJudge, FindsTwoHoldersOfALock) {
  const ChaosQueueCommand won{.kind = kLock, .linearizable = true, .name = "l"};
  ChaosQueueCommand lost = won;
  lost.outcome = kNotDone;
  EXPECT_EQ(Broken({won, lost}), "");
  EXPECT_EQ(Broken({won, won}), "one holder of a lock");
}

}  // namespace
}  // namespace eddy::tools
