// Searches and indexes in a list that has chunks answer as one record would, and read only as far
// as they must.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/reply.h"
#include "tests/model/types/chunks/chunked_replica.h"

namespace eddy::types {
namespace {

Words RandomListCommand(Random* random) {
  const auto between = [&](int64_t low, int64_t high) {
    return std::to_string(
        low + static_cast<int64_t>(random->Below(static_cast<uint64_t>(high - low + 1))));
  };
  const auto value = [&] { return between(0, 60); };
  const std::vector<Words> commands = {
      {"LINSERT", "AFTER", value(), value()},
      {"LINSERT", "BEFORE", value(), value()},
      {"LREM", between(-2, 2), value()},
      {"LPOS", value(), "RANK", between(-3, 3), "COUNT", between(0, 3), "MAXLEN", between(0, 300)},
      {"LPOS", value(), "RANK", between(-3, 3)},
      {"LINDEX", between(-300, 300)},
      {"LSET", between(-300, 300), value()},
      {"LRANGE", between(-300, 300), between(-300, 300)}};
  return commands[random->Below(commands.size())];
}

TEST(ListWalk, AnswersAsOneRecordWouldWithEqualValuesAndScatteredPositions) {
  for (uint64_t seed = 0; seed < 6; ++seed) {
    Random random(seed);
    ChunkedReplica chunked(1, {.elements = seed % 2 == 0 ? 4U : 100U});
    ChunkedReplica whole(2, {.elements = 0});
    for (int step = 0; step < 600; ++step) {
      const Words push = {random.Chance(1, 2) ? "LPUSH" : "RPUSH",
                          std::to_string(random.Below(60))};
      const Words words = step < 250 || random.Chance(1, 4) ? push : RandomListCommand(&random);
      ASSERT_EQ(chunked.Run(words), whole.Run(words)) << testing::PrintToString(words);
    }
    EXPECT_EQ(chunked.Run({"LRANGE", "0", "-1"}), whole.Run({"LRANGE", "0", "-1"}));
  }
}

TEST(ListWalk, ReadsOnlyTheEndThatDecidesASearchAndTheRestInFewRounds) {
  ChunkedReplica list(1, {});
  Words push = {"RPUSH"};
  for (int i = 0; i < 10'000; ++i) push.push_back(std::to_string(i));
  list.Run(push);
  const auto number_of = [&](const Words& words) {
    list.reads = list.fetches = 0;
    const std::string reply = list.Run(words);
    return ReplyReader(reply).Next()->number;
  };
  EXPECT_EQ(number_of({"LPOS", "5"}), 5);
  EXPECT_LE(list.reads, 2U);
  EXPECT_EQ(number_of({"LPOS", "9995", "RANK", "-1"}), 9995);
  EXPECT_LE(list.reads, 2U);
  EXPECT_EQ(number_of({"LPOS", "9995"}), 9995);
  EXPECT_LE(list.fetches, 4U);
  EXPECT_EQ(number_of({"LINSERT", "AFTER", "absent", "x"}), -1);
  EXPECT_EQ(number_of({"LREM", "0", "5000"}), 1);
  EXPECT_EQ(list.fetches, 1U);
}

}  // namespace
}  // namespace eddy::types
