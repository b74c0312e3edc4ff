// Transactions and scripts wait while a backup takes its checkpoints; nothing else does.
#include "node/features/commands/transactions/transaction_pause.h"

#include "base/text/words.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class TransactionPauseTest : public ::testing::Test {
 protected:
  TransactionPauseTest() {
    bench_.node().SetProgramRunner([this](const ProgramInput& input) {
      ++runs_;
      input.keys->Run("k", PackWords(std::vector<std::string_view>{"INCR"}));
      return ProgramOutput{.reply = "done"};
    });
    bench_.node().PauseTransactions(bench_.now(), std::chrono::hours(1));
  }
  uint64_t SubmitScript(Duration deadline = {}) {
    const std::vector<std::string_view> words = {kProgramCommand, "script", "k"};
    return bench_.Submit({.id = {7, 1},
                          .bucket = "b",
                          .key = "k",
                          .deadline = deadline,
                          .action = wire::EditAction{.words = PackWords(words)}});
  }
  PauseState state() { return bench_.node().pause_state(bench_.now()); }

  Bench bench_{1};
  int runs_ = 0;
};

TEST_F(TransactionPauseTest, EndsByItselfAndARetryThatWaitedTooRunsOnce) {
  const uint64_t activity = state().activity;
  const uint64_t script = SubmitScript();
  const uint64_t retry = SubmitScript();
  const uint64_t put = bench_.Submit({.bucket = "b", .key = "other", .action = wire::PutAction{}});
  bench_.Advance(TransactionPause::kLengthMax / 2);
  bench_.Sync();
  ASSERT_NE(bench_.Reply(put), nullptr);
  EXPECT_EQ(runs_, 0);
  EXPECT_EQ(state().activity, activity);
  bench_.Advance(TransactionPause::kLengthMax / 2);
  EXPECT_EQ(state().running, 1u);
  EXPECT_NE(state().activity, activity);
  bench_.Sync();
  for (const uint64_t ticket : {script, retry}) {
    ASSERT_NE(bench_.Reply(ticket), nullptr);
    EXPECT_EQ(bench_.Reply(ticket)->result, "done");
  }
  EXPECT_EQ(runs_, 1);
  EXPECT_EQ(state().running, 0u);
}

TEST_F(TransactionPauseTest, RefusesBeforeTheDeadlineWhatCannotWait) {
  const uint64_t script = SubmitScript(std::chrono::milliseconds(100));
  bench_.Advance(std::chrono::milliseconds(80));
  ASSERT_NE(bench_.Reply(script), nullptr);
  EXPECT_EQ(bench_.Reply(script)->error->code, Code::kBusy);
  EXPECT_EQ(runs_, 0);
}

}  // namespace
}  // namespace eddy::node
