// Scripts of a colocated linearizable database that wait for one key commit together.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/features/commands/transactions/transaction_op.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class TransactionGroupTest : public ::testing::Test {
 protected:
  using Words = std::vector<std::string_view>;
  using Replies = std::vector<std::string>;

  static BucketTable Linearizable() {
    BucketTable buckets;
    for (const char* const name : {"redis:1", "spread"}) {
      EXPECT_TRUE(buckets.Set(name, {.consistency = Consistency::kLinearizable}).has_value());
    }
    return buckets;
  }

  // A script is named after its own key, and answers the next number of the key "count".
  TransactionGroupTest() {
    bench_.node().SetProgramRunner([](const ProgramInput& input) -> ProgramOutput {
      const std::string count = input.keys->Run("count", PackWords(Words{"INCR"}));
      input.keys->Run(input.program, PackWords(Words{"INCR"}));
      if (input.program == "strays") {
        input.keys->Run(std::string(kKeyBytesMax + 1, 'k'), PackWords(Words{"GET"}));
      }
      if (input.program == "stopped") {
        input.keys->TakeBack();
        return {.reply = "stopped"};
      }
      return {.reply = std::to_string(types::ReplyReader(count).Next()->number),
              .took = std::chrono::milliseconds(input.program == "slow" ? 100 : 0)};
    });
  }

  // The first script begins at once, and the others wait for it.
  Replies Run(const std::string& bucket, const Words& scripts) {
    std::vector<uint64_t> tickets;
    for (const std::string_view script : scripts) {
      const Words words = {kProgramCommand, script, "count", script};
      tickets.push_back(bench_.Submit({.bucket = bucket,
                                       .key = "count",
                                       .action = wire::EditAction{.words = PackWords(words)}}));
    }
    for (int step = 0; step < 100; ++step) {
      bench_.Sync();
      bench_.Advance(std::chrono::milliseconds(1));
    }
    Replies replies;
    for (const uint64_t ticket : tickets) {
      const wire::ClientReply* const reply = bench_.Reply(ticket);
      replies.push_back(reply == nullptr ? "none" : (reply->error ? "error" : reply->result));
    }
    return replies;
  }
  // Each commit leaves the record of its transaction.
  size_t Commits() {
    size_t records = 0;
    EXPECT_TRUE(bench_.engine().Scan(storage::Space::kData, "", "",
                                     [&](std::string_view key, std::string_view) {
                                       const std::string_view bucket = storage::BucketIn(key);
                                       if (bucket != "redis:1" && bucket != "spread") ++records;
                                       return true;
                                     }));
    return records;
  }

  Bench bench_{1, {}, Linearizable()};
};

TEST_F(TransactionGroupTest, ScriptsThatHaveWaitedShareACommit) {
  EXPECT_EQ(Run("redis:1", {"a", "b", "c", "d"}), (Replies{"1", "2", "3", "4"}));
  EXPECT_EQ(Commits(), 2u);
  EXPECT_EQ(Run("redis:1", {"a"}), Replies{"5"});
}

TEST_F(TransactionGroupTest, ASlowScriptThatLosesAConflictDoesNotRunAgain) {
  int runs = 0;
  bench_.node().SetProgramRunner([&](const ProgramInput& input) {
    ++runs;
    EXPECT_TRUE(input.may_continue(std::chrono::seconds(3)));
    for (const char* key : {"count", "a"}) input.keys->Run(key, PackWords(Words{"INCR"}));
    return ProgramOutput{.reply = "done"};
  });
  const auto submit = [&](std::string key, const Words& words) {
    return bench_.Submit({.bucket = "redis:1",
                          .key = std::move(key),
                          .action = wire::EditAction{.words = PackWords(words)}});
  };
  const uint64_t script = submit("count", {kProgramCommand, "script", "count", "a"});
  for (int step = 0; step < 100; ++step) {
    submit("a", {"INCR"});
    bench_.Sync();
    bench_.Advance(std::chrono::milliseconds(1));
  }
  EXPECT_EQ(runs, 1);
  ASSERT_NE(bench_.Reply(script), nullptr);
  EXPECT_EQ(bench_.Reply(script)->error.value().code, Code::kBusy);
}

TEST_F(TransactionGroupTest, AKeyDoesNotCollectTheOutcomesOfSteps) {
  const auto stored_bytes = [&] {
    const uint64_t token = ring::TokenOf("redis:1", "count").value;
    return bench_.store()
        .Peek(storage::EncodeKey({token, "redis:1", "count"}), storage::Tier::kDisk)
        .size();
  };
  Run("redis:1", {"a"});
  const size_t first = stored_bytes();
  for (int i = 0; i < 20; ++i) Run("redis:1", {"a"});
  EXPECT_LT(stored_bytes(), 2 * first);
}

// A stop waits for that, because the clients of other nodes would lose their commands.
TEST_F(TransactionGroupTest, ANodeRunsCommandsUntilItsTransactionsHaveEnded) {
  const Words words = {kProgramCommand, "a", "count", "a"};
  bench_.Submit(
      {.bucket = "redis:1", .key = "count", .action = wire::EditAction{.words = PackWords(words)}});
  EXPECT_TRUE(bench_.node().runs_commands());
  EXPECT_EQ(Run("redis:1", {"b"}), Replies{"2"});
  EXPECT_FALSE(bench_.node().runs_commands());
}

TEST_F(TransactionGroupTest, ScriptsOfASpreadBucketCommitSeparately) {
  EXPECT_EQ(Run("spread", {"a", "b", "c", "d"}), (Replies{"1", "2", "3", "4"}));
  EXPECT_EQ(Commits(), 4u);
}

TEST_F(TransactionGroupTest, AScriptThatFailsDoesNotFailTheOthers) {
  EXPECT_EQ(Run("redis:1", {"a", "b", "strays", "c"}), (Replies{"1", "2", "error", "3"}));
  EXPECT_EQ(Run("redis:1", {"a", "strays", "b"}), (Replies{"4", "error", "5"}));
}

TEST_F(TransactionGroupTest, AScriptThatIsTakenBackDoesNotUndoTheOthers) {
  EXPECT_EQ(Run("redis:1", {"a", "b", "stopped", "c"}), (Replies{"1", "2", "stopped", "3"}));
  EXPECT_EQ(Run("redis:1", {"a", "stopped", "b"}), (Replies{"4", "stopped", "5"}));
}

TEST_F(TransactionGroupTest, TheLockOfADeadCoordinatorIsReleasedWellWithinASecond) {
  Coordination coordination;
  coordination.bucket = "redis:1";
  coordination.deadline = bench_.now().monotonic + std::chrono::seconds(5);
  TransactionOp dead(coordination, "", false);
  ASSERT_TRUE(dead.AddKey("count"));
  dead.Begin(
      "0000000000000001-0000000000000001-1{redis:1}" + Linearizable().TransactionSuffix("redis:1"),
      bench_.now().wall);
  const auto run_round = [&] {
    for (const Ask& ask : dead.TakeAsks(bench_.now().monotonic)) {
      const uint64_t ticket = bench_.Submit(ask.request);
      for (int step = 0; step < 10; ++step) {
        bench_.Sync();
        bench_.Advance(std::chrono::milliseconds(1));
      }
      ASSERT_NE(bench_.Reply(ticket), nullptr);
      dead.Answered(bench_.now().monotonic, ask, wire::ClientReply(*bench_.Reply(ticket)));
    }
  };
  run_round();
  ASSERT_TRUE(dead.TakeAsks(bench_.now().monotonic).empty());
  dead.Ran({{"count", types::PackEdits({})}}, {});
  run_round();
  // Each of these takes 100 ms.
  EXPECT_EQ(Run("redis:1", {"a"}), Replies{"none"});
  EXPECT_EQ(Run("redis:1", {"b"}), Replies{"2"});
}

TEST_F(TransactionGroupTest, SlowScriptsDoNotRunInOneStretch) {
  EXPECT_EQ(Run("redis:1", {"a", "slow", "slow"}), (Replies{"1", "2", "3"}));
  EXPECT_EQ(Commits(), 3u);
}

TEST_F(TransactionGroupTest, TheScriptsBehindASlowOneStillShareACommit) {
  EXPECT_EQ(Run("redis:1", {"a", "b", "slow", "c", "d", "e"}),
            (Replies{"1", "2", "3", "4", "5", "6"}));
  EXPECT_EQ(Commits(), 3u);
}

}  // namespace
}  // namespace eddy::node
