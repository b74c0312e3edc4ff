// Replicas that were apart put one element into different records. The collection must still merge
// and answer as one record would, whichever leaders have looked at it meanwhile.
#include "model/types/chunks/doubled_elements.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "model/types/reply.h"
#include "tests/model/types/chunks/chunked_replica.h"

namespace eddy::types {
namespace {

std::vector<std::string> TextsInReply(const std::string& reply) {
  std::vector<std::string> texts;
  ReplyReader reader(reply);
  while (const auto value = reader.Next()) {
    texts.push_back(fmt::format("{}:{}:{}", value->text, value->number, value->real));
  }
  return texts;
}

ChunkedReplica EventualReplica(uint64_t number, const ChunkLimits& limits = kFew) {
  ChunkedReplica replica(number, limits);
  replica.writes_notes = true;
  return replica;
}

// `type`: 0 for a set, 1 for a hash, 2 for a sorted set.
Words DrawCommandOnFewNames(uint64_t type, Random* random) {
  const std::string name = fmt::format("e{}", random->Below(14));
  const std::string number = std::to_string(random->Below(20));
  const std::array<std::vector<Words>, 3> commands = {
      std::vector<Words>{{"SADD", name}, {"SADD", name}, {"SREM", name}, {"SCARD"}, {"SMEMBERS"}},
      {{"HSET", name, number},
       {"HINCRBY", name, number},
       {"HINCRBY", name, number},
       {"HDEL", name},
       {"HGET", name},
       {"HLEN"},
       {"HVALS"}},
      {{"ZADD", number, name},
       {"ZINCRBY", number, name},
       {"ZINCRBY", number, name},
       {"ZREM", name},
       {"ZPOPMIN"},
       {"ZRANK", name},
       {"ZCARD"},
       {"ZRANGE", "0", "-1", "WITHSCORES"}}};
  if (random->Chance(1, 100)) return {"DEL"};
  return commands.at(type)[random->Below(commands.at(type).size())];
}

TEST(DoubledElements, MergeAndAnswerAsInOneRecord) {
  size_t turns_with_doubles = 0;
  for (uint64_t seed = 0; seed < 150; ++seed) {
    Random random(seed);
    std::array chunked = {EventualReplica(1), EventualReplica(2), EventualReplica(3)};
    const ChunkLimits one{.elements = 0};
    std::array whole = {EventualReplica(1, one), EventualReplica(2, one), EventualReplica(3, one)};
    for (int step = 0; step < 120; ++step) {
      const size_t side = random.Below(3);
      if (step > 20 && random.Chance(1, 6)) {
        const size_t other = (side + 1 + random.Below(2)) % 3;
        chunked.at(side).Join(chunked.at(other), nullptr);
        whole.at(side).Join(whole.at(other), nullptr);
      }
      if (random.Chance(1, 10)) chunked.at(side).ForgetOrder();
      std::vector<Words> turn(1 + random.Below(3));
      std::ranges::generate(turn, [&] { return DrawCommandOnFewNames(seed % 3, &random); });
      const bool is_written = random.Chance(7, 8);
      const auto replies = chunked.at(side).RunTurn(turn, is_written);
      const auto expected = whole.at(side).RunTurn(turn, is_written);
      if (chunked.at(side).has_doubles()) ++turns_with_doubles;
      for (size_t i = 0; i < turn.size(); ++i) {
        std::array texts = {TextsInReply(replies[i]), TextsInReply(expected[i])};
        if (seed % 3 != 2) std::ranges::for_each(texts, std::ranges::sort);
        ASSERT_EQ(texts[0], texts[1]) << "seed " << seed << ", step " << step << ": "
                                      << testing::PrintToString(turn) << ", reply " << i;
      }
    }
  }
  EXPECT_GT(turns_with_doubles, 2'000U);
}

// Both have incremented the same fields, in opposite orders, and have merged.
class DoubledFields : public testing::Test {
 protected:
  static constexpr int kFields = 12;

  DoubledFields() {
    for (int i = 0; i < kFields; ++i) left_.Run({"HINCRBY", std::to_string(i), "1"});
    for (int i = kFields; i-- > 0;) right_.Run({"HINCRBY", std::to_string(i), "2"});
    left_.Join(right_, nullptr);
    right_.Join(left_, nullptr);
  }

  static int64_t LengthAt(ChunkedReplica* replica) {
    return ReplyReader(replica->Run({"HLEN"})).Next().value_or(ReplyValue()).number;
  }
  // Requires that each has the sum of both increments.
  static std::set<std::string> FieldsIn(const std::string& reply) {
    std::vector<std::string> texts;
    ReplyReader reader(reply);
    while (const auto value = reader.Next()) {
      if (value->kind == ReplyKind::kBulk) texts.emplace_back(value->text);
    }
    std::set<std::string> fields;
    for (size_t i = texts.size() % 2; i < texts.size(); i += 2) {
      fields.insert(texts[i]);
      EXPECT_EQ(texts[i + 1], "3") << texts[i];
    }
    return fields;
  }

  ChunkedReplica left_ = EventualReplica(1);
  ChunkedReplica right_ = EventualReplica(2);
};

TEST_F(DoubledFields, StayRemovedWhileAnotherLeaderCountsThem) {
  EXPECT_EQ(LengthAt(&left_), kFields);
  for (int i = 1; i < kFields; ++i) right_.Run({"HDEL", std::to_string(i)});
  left_.Join(right_, nullptr);
  EXPECT_EQ(LengthAt(&left_), 1);
}

TEST_F(DoubledFields, CostNoFurtherReadsOnceTheyAreCounted) {
  ASSERT_EQ(LengthAt(&left_), kFields);
  left_.reads = 0;
  EXPECT_EQ(LengthAt(&left_), kFields);
  EXPECT_EQ(left_.reads, 0U);
}

TEST_F(DoubledFields, AreWholeInDrawsAndScans) {
  for (size_t count = 1; count < kFields; ++count) {
    EXPECT_EQ(FieldsIn(left_.Run({"HRANDFIELD", std::to_string(count), "WITHVALUES"})).size(),
              count);
  }
  std::set<std::string> scanned;
  std::string cursor = "0";
  do {
    const std::string page = left_.Run({"HSCAN", cursor, "COUNT", "1"});
    ReplyReader reader(page);
    reader.Next();
    cursor = reader.Next().value_or(ReplyValue()).text;
    scanned.merge(FieldsIn(page));
  } while (cursor != "0");
  EXPECT_EQ(scanned.size(), size_t{kFields});
}

TEST(DoubledElements, GoWithTheChunkOfTheirExpiredValue) {
  for (const std::string command : {"HSET", "HINCRBY"}) {
    ChunkedReplica earlier = EventualReplica(1);
    ChunkedReplica later = EventualReplica(2);
    earlier.Run({command, "token", "5"});
    for (int i = 0; i < 4; ++i) later.Run({"HSET", std::to_string(i), "1"});
    later.Run({"HSET", "lasting", "1"});
    later.Run({"HSET", "token", "7"});
    later.Run({"HPEXPIRE", "1000", "FIELDS", "1", "token"});
    later.Join(earlier, nullptr);
    later.now += std::chrono::seconds(2);
    later.Run({std::string(kTend)});
    EXPECT_TRUE(later.rows.at(ChunkOf("token", 1)).IsTombstone());
    later.ForgetBook();
    EXPECT_EQ(ReplyReader(later.Run({"HLEN"})).Next().value_or(ReplyValue()).number, 5) << command;
  }
}

}  // namespace
}  // namespace eddy::types
