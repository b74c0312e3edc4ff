// Work on very many elements lets other commands through, with a replicated log and without.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/inbox.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class SlicedCommandsTest : public ::testing::TestWithParam<bool> {
 protected:
  using Words = std::vector<std::string>;
  static constexpr int kMembers = 1000;

  static NodeOptions WithRoomForOneOrder() {
    NodeOptions options;
    options.chunks = {.elements = 4, .order_bytes = 50'000, .slice_elements = 10};
    return options;
  }
  static BucketTable Databases() {
    BucketTable buckets;
    EXPECT_TRUE(
        buckets.Set("redis", {.log_databases = GetParam(), .conflict = Conflict::kLastWriter}));
    return buckets;
  }
  static std::string Pack(const Words& words) {
    return PackWords(std::vector<std::string_view>(words.begin(), words.end()));
  }
  // Equal scores leave no rank known before all chunks are read.
  static Words AddAll() {
    Words add = {"ZADD"};
    for (int i = 0; i < kMembers; ++i) add.insert(add.end(), {"1", std::to_string(1000 + i)});
    return add;
  }

  SlicedCommandsTest() {
    bench_.node().SetReplicaReader([this](std::string_view key, storage::Tier tier) {
      return bench_.store().PeekExactly(key, tier);
    });
    // A program is one command on "board", and then its deletion.
    bench_.node().SetProgramRunner([](const ProgramInput& input) {
      ProgramOutput output{input.keys->Run("board", input.program)};
      input.keys->Run("board", Pack({"DEL"}));
      return output;
    });
    bench_.Advance(kTickPeriod);
    bench_.HoldStore();
  }

  uint64_t Write(const std::string& key, const Words& words, uint64_t connection = 0) {
    wire::ClientRequest request{
        .bucket = bucket_, .key = key, .action = wire::EditAction{Pack(words)}};
    request.connection = connection;
    return bench_.Submit(std::move(request));
  }
  uint64_t Read(const std::string& key, const Words& words) {
    return bench_.Submit(
        {.bucket = bucket_, .key = key, .action = wire::GetAction{.words = Pack(words)}});
  }
  void Step() {
    bench_.ExecuteHeld();
    bench_.Sync();
    bench_.Advance(kTickPeriod);
  }
  // The number in the reply; -1: there is none.
  int64_t Await(uint64_t ticket) {
    for (int step = 0; step < 5000 && bench_.Reply(ticket) == nullptr; ++step) Step();
    const wire::ClientReply* const reply = bench_.Reply(ticket);
    if (reply == nullptr || reply->error) return -1;
    const auto value = types::ReplyReader(reply->result).Next();
    return value ? value->number : -1;
  }
  uint64_t Counted(std::string_view name) {
    const std::vector<wire::Counter> counters = bench_.node().Counters();
    return std::ranges::find(counters, name, &wire::Counter::name)->value;
  }
  // The second set pushes the order of the first out of memory.
  void FillWithoutOrder() {
    for (const char* const key : {"board", "other"}) {
      ASSERT_EQ(Await(Write(key, AddAll())), kMembers);
    }
  }
  void AwaitFirstSlice() {
    for (int step = 0; step < 100 && Counted("score_order_slices") == 0; ++step) Step();
    ASSERT_GT(Counted("score_order_slices"), 0U);
  }

  const std::string bucket_ = BucketTable::RedisBucket(1);
  Bench bench_{1, WithRoomForOneOrder(), Databases()};
};

TEST_P(SlicedCommandsTest, OtherKeysAreServedDuringABulkCommandAndNobodySeesAPartOfIt) {
  const uint64_t bulk = Write("board", AddAll());
  const uint64_t behind = Write("board", {"ZREM", "1000", "1500", "1999"});
  for (int count = 1; count <= 5; ++count) EXPECT_EQ(Await(Write("count", {"INCR"})), count);
  EXPECT_EQ(bench_.Reply(bulk), nullptr);
  EXPECT_EQ(Await(bulk), kMembers);
  EXPECT_EQ(Await(behind), 3);
  EXPECT_EQ(Await(Read("board", {"ZCARD"})), kMembers - 3);
}

TEST_P(SlicedCommandsTest, AWritePassesARankThatBuildsTheOrder) {
  FillWithoutOrder();
  const uint64_t rank = Read("board", {"ZRANK", "1500"});
  AwaitFirstSlice();
  EXPECT_EQ(Await(Write("board", {"ZREM", "1001", "1002", "1900"})), 3);
  EXPECT_EQ(bench_.Reply(rank), nullptr);
  EXPECT_EQ(Await(rank), 498);
  EXPECT_EQ(Counted("score_order_restarts"), 0U);
}

TEST_P(SlicedCommandsTest, AWritePassesAProgramThatBuildsTheOrder) {
  FillWithoutOrder();
  const uint64_t program =
      Write("board", {std::string(kProgramCommand), Pack({"ZRANK", "1500"}), "board"});
  AwaitFirstSlice();
  EXPECT_EQ(Await(Write("board", {"ZREM", "1001"})), 1);
  EXPECT_EQ(Await(program), 499);
}

TEST_P(SlicedCommandsTest, NoCommandPassesAnEarlierOneOfItsConnection) {
  FillWithoutOrder();
  const uint64_t range = Write("board", {"ZREMRANGEBYRANK", "100", "101"}, /*connection=*/7);
  AwaitFirstSlice();
  EXPECT_EQ(Await(Write("board", {"ZREM", "1100"}, /*connection=*/7)), 0);
  EXPECT_EQ(Await(range), 2);
}

TEST_P(SlicedCommandsTest, ABuildEndsAlthoughItsOrderIsDroppedWheneverItReleasesTheKey) {
  FillWithoutOrder();
  const uint64_t rank = Read("board", {"ZRANK", "1500"});
  for (int step = 0; step < 400 && bench_.Reply(rank) == nullptr; ++step) {
    Write("board", {"ZINCRBY", "1", "1900"});
    Write("board", {std::string(kRestoredCommand)});
    Step();
  }
  ASSERT_NE(bench_.Reply(rank), nullptr);
  EXPECT_EQ(Await(rank), 500);
  EXPECT_EQ(Counted("score_order_restarts"), 3U);
}

INSTANTIATE_TEST_SUITE_P(Logged, SlicedCommandsTest, ::testing::Bool());

}  // namespace
}  // namespace eddy::node
