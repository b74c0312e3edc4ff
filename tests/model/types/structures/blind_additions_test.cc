// A blind addition that is merged with any unseen state gives what Redis would have made of the
// same command on that state: it joins a collection of its type, and changes nothing otherwise.
#include "model/types/structures/blind_additions.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/reply.h"
#include "storage/records/lifetime.h"
#include "tests/model/types/chunks/chunked_replica.h"

namespace eddy::types {
namespace {

enum class AddedType : uint8_t { kSet, kHash, kSortedSet, kHyperLogLog, kList, kString };

Words DrawAddition(AddedType type, Random* random) {
  const std::string name = fmt::format("e{}", random->Below(24));
  const std::string number = std::to_string(random->Between(1, 9));
  const bool increments = random->Chance(1, 2);
  switch (type) {
    case AddedType::kSet:
      return {"SADD", name};
    case AddedType::kHash:
      return {increments ? "HINCRBY" : "HSET", name, number};
    case AddedType::kSortedSet:
      return {increments ? "ZINCRBY" : "ZADD", number, name};
    case AddedType::kHyperLogLog:
      return {"PFADD", name};
    case AddedType::kList:
      return {"RPUSH", name};
    case AddedType::kString:
      break;
  }
  return {increments ? "INCRBY" : "APPEND", number};
}

Words DrawOtherChange(Random* random) {
  const std::string name = fmt::format("e{}", random->Below(24));
  const std::string soon = std::to_string(random->Between(1, 4000));
  const std::vector<Words> commands = {{"DEL"},        {"PEXPIRE", soon},  {"PEXPIRE", soon},
                                       {"PERSIST"},    {"SREM", name},     {"HDEL", name},
                                       {"ZREM", name}, {"PEXPIRE", "9000"}};
  return commands[random->Below(commands.size())];
}

bool IsRefusal(const std::string& reply) {
  return ReplyReader(reply).Next().value_or(ReplyValue()).kind == ReplyKind::kError;
}

// As a node chooses between the two ways to run a command.
std::string RunAsLeader(ChunkedReplica* replica, const Words& words, bool may_split) {
  const bool is_large = ChunkLevels(replica->rows[""].context()) > 0;
  return is_large || may_split ? replica->Run(words) : replica->RunOnOwnRecord(words, false);
}

// All that clients can see of the key.
std::vector<std::string> Observe(ChunkedReplica* replica) {
  const std::vector<Words> reads = {
      {"TYPE"},    {"PTTL"}, {"GET"},   {"SMEMBERS"},          {"SCARD"},
      {"HGETALL"}, {"HLEN"}, {"ZCARD"}, {"LRANGE", "0", "-1"}, {"ZRANGE", "0", "-1", "WITHSCORES"},
      {"PFCOUNT"}};
  std::vector<std::string> seen;
  for (const Words& words : reads) {
    const std::string reply = RunAsLeader(replica, words, false);
    std::vector<std::string> values;
    ReplyReader reader(reply);
    while (const auto value = reader.Next()) {
      const std::string text = fmt::format("{}:{}:{}", value->text, value->number, value->real);
      const bool is_value_of_field =
          words[0] == "HGETALL" && !values.empty() && !value->text.starts_with('e');
      is_value_of_field ? values.back().append(text) : values.emplace_back(text);
    }
    if (words[0] == "SMEMBERS" || words[0] == "HGETALL") std::ranges::sort(values);
    seen.push_back(fmt::format("{} {}", words[0], fmt::join(values, " ")));
  }
  return seen;
}

void AdvanceAll(std::initializer_list<ChunkedReplica*> replicas, uint64_t milliseconds) {
  for (ChunkedReplica* replica : replicas) replica->now += std::chrono::milliseconds(milliseconds);
}

TEST(BlindAdditions, GiveWhatTheCommandsWouldHaveMadeOfAnyUnseenState) {
  size_t large_keys = 0;
  size_t expired_keys = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    Random random(seed);
    ChunkedReplica::ResetClock();
    ChunkedReplica primary(1);
    ChunkedReplica fallback(2);
    ChunkedReplica expected(3);
    const bool may_split = random.Chance(1, 2);
    auto type = static_cast<AddedType>(random.Below(6));
    for (uint64_t left = random.Below(40); left > 0; --left) {
      const Words words =
          random.Chance(1, 6) ? DrawOtherChange(&random) : DrawAddition(type, &random);
      RunAsLeader(&primary, words, may_split);
      if (words[0] == "DEL") type = static_cast<AddedType>(random.Below(6));
      // A hint may have brought some earlier state of the key's own record.
      if (random.Chance(1, 25)) fallback.rows[""] = primary.rows[""];
      AdvanceAll({&primary, &fallback, &expected}, random.Between(1, 200));
    }
    if (random.Chance(1, 2)) AdvanceAll({&primary, &fallback, &expected}, random.Between(1, 6000));
    expected.Join(primary, nullptr);
    if (ChunkLevels(primary.rows[""].context()) > 0) ++large_keys;
    if (Elements(primary.rows[""], primary.now).expired_at()) ++expired_keys;

    if (type > AddedType::kHyperLogLog || random.Chance(1, 3)) {
      type = static_cast<AddedType>(random.Below(4));
    }
    for (uint64_t left = random.Between(1, 12); left > 0; --left) {
      const Words words = DrawAddition(type, &random);
      ASSERT_TRUE(IsAddition(Views(words)));
      if (!IsRefusal(fallback.RunOnOwnRecord(words, true)))
        RunAsLeader(&expected, words, may_split);
    }
    primary.Join(fallback, nullptr);

    // The first look may come after the key has expired.
    for (int round = 0; round < 4; ++round) {
      if (random.Chance(1, 2)) AdvanceAll({&primary, &expected}, random.Between(1, 3000));
      ASSERT_EQ(Observe(&primary), Observe(&expected)) << "round " << round;
      const lattice::Record& own = primary.rows[""];
      if (ChunkLevels(own.context()) == 0) {
        const auto lifetime = storage::LifetimeOf(storage::EncodeRecord(own), false);
        ASSERT_EQ(lifetime.visible_until > primary.now,
                  Elements(own, primary.now).type() != Type::kNone);
      }
      const Words words =
          random.Chance(1, 2) ? DrawOtherChange(&random) : DrawAddition(type, &random);
      RunAsLeader(&primary, words, may_split);
      RunAsLeader(&expected, words, may_split);
      // A hint that arrives again changes nothing.
      if (random.Chance(1, 3)) primary.Join(fallback, nullptr);
    }
  }
  EXPECT_GT(large_keys, 40U);
  EXPECT_GT(expired_keys, 10U);
}

int64_t NumberAfter(ChunkedReplica* replica, const Words& words) {
  const std::string reply = RunAsLeader(replica, words, false);
  const ReplyValue value = ReplyReader(reply).Next().value_or(ReplyValue());
  return value.kind == ReplyKind::kInteger ? value.number : ParseInteger(value.text).value_or(-1);
}

TEST(BlindAdditions, ExpireWithTheBucketsTtlOnlyWhereTheKeyHasNoExpiry) {
  ChunkedReplica primary(1);
  ChunkedReplica fallback(2);
  fallback.ttl = std::chrono::seconds(5);
  primary.RunOnOwnRecord({"SADD", "bread"}, false);
  fallback.RunOnOwnRecord({"SADD", "pears"}, true);
  primary.Join(fallback, nullptr);
  EXPECT_EQ(NumberAfter(&fallback, {"PTTL"}), 5000);
  AdvanceAll({&primary, &fallback}, 5000);
  EXPECT_EQ(NumberAfter(&fallback, {"SCARD"}), 0);
  EXPECT_EQ(NumberAfter(&primary, {"SCARD"}), 2);
  EXPECT_EQ(NumberAfter(&primary, {"PTTL"}), -1);
}

TEST(BlindAdditions, OfTwoTypesShowTheEarlierOne) {
  ChunkedReplica first(1);
  ChunkedReplica second(2);
  first.RunOnOwnRecord({"ZADD", "1", "ann"}, true);
  second.RunOnOwnRecord({"HSET", "name", "bob"}, true);
  first.Join(second, nullptr);
  EXPECT_EQ(NumberAfter(&first, {"ZCARD"}), 1);
}

TEST(BlindAdditions, IncrementAFieldThatHasExpiredFromZero) {
  ChunkedReplica primary(1);
  ChunkedReplica early(2);
  ChunkedReplica late(3);
  primary.RunOnOwnRecord({"HSET", "visits", "10", "name", "ann"}, false);
  primary.RunOnOwnRecord({"HPEXPIRE", "1000", "FIELDS", "1", "visits"}, false);
  early.RunOnOwnRecord({"HINCRBY", "visits", "5"}, true);
  primary.Join(early, nullptr);
  EXPECT_EQ(NumberAfter(&primary, {"HGET", "visits"}), 15);
  AdvanceAll({&primary, &late}, 2000);
  late.RunOnOwnRecord({"HINCRBY", "visits", "1"}, true);
  primary.Join(late, nullptr);
  EXPECT_EQ(NumberAfter(&primary, {"HGET", "visits"}), 1);
}

TEST(BlindAdditions, ThatContinueAfterALargeKeyHasTakenThemInCountOnce) {
  ChunkedReplica primary(1);
  ChunkedReplica fallback(2);
  for (int i = 0; i < 20; ++i) primary.Run({"HINCRBY", std::to_string(i), "10"});
  for (int round = 1; round <= 3; ++round) {
    fallback.RunOnOwnRecord({"HINCRBY", "19", "1"}, true);
    primary.Join(fallback, nullptr);
    EXPECT_EQ(NumberAfter(&primary, {"HGET", "19"}), 10 + round);
    EXPECT_FALSE(std::ranges::any_of(primary.rows[""].siblings(), IsBlind));
  }
}

TEST(BlindAdditions, CountOnceWhicheverHintsEachLeaderHasWhenItTakesThemIn) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    Random random(seed);
    ChunkedReplica::ResetClock();
    std::array leaders = {ChunkedReplica(1), ChunkedReplica(2)};
    std::array fallbacks = {ChunkedReplica(3), ChunkedReplica(4)};
    const bool is_hash = random.Chance(1, 2);
    const auto increment = [&](const std::string& name, int64_t by) -> Words {
      if (is_hash) return {"HINCRBY", name, std::to_string(by)};
      return {"ZINCRBY", std::to_string(by), name};
    };
    for (int i = 0; i < 20; ++i) leaders[0].Run(increment(std::to_string(i), 10));
    leaders[1].Join(leaders[0], nullptr);
    int64_t sum = 10;
    for (int step = 0; step < 20; ++step) {
      ChunkedReplica& leader = leaders[random.Below(2)];
      ChunkedReplica& fallback = fallbacks[random.Below(2)];
      const int64_t by = static_cast<int64_t>(random.Below(20)) - 5;
      sum += by;
      if (random.Chance(1, 4)) {
        leader.Run(increment("19", by));
      } else {
        fallback.RunOnOwnRecord(increment("19", by), true);
      }
      if (random.Chance(1, 2)) leader.Join(fallback, nullptr);
      leader.Run({"TYPE"});
      if (random.Chance(1, 6)) leaders[step % 2].Join(leaders[1 - step % 2], nullptr);
    }
    for (ChunkedReplica* other : {&leaders[1], &fallbacks[0], &fallbacks[1]}) {
      leaders[0].Join(*other, nullptr);
    }
    EXPECT_EQ(NumberAfter(&leaders[0], {is_hash ? "HLEN" : "ZCARD"}), 20);
    const std::string reply = leaders[0].Run({is_hash ? "HGET" : "ZSCORE", "19"});
    const ReplyValue value = ReplyReader(reply).Next().value_or(ReplyValue());
    ASSERT_EQ(ParseFloat(value.text).value_or(value.real), sum);
  }
}

// The commands of a set, a hash or a sorted set.
struct NamedCommands {
  AddedType type;

  Words Add(const std::string& name) const {
    if (type == AddedType::kSet) return {"SADD", name};
    return type == AddedType::kHash ? Words{"HSET", name, "1"} : Words{"ZADD", "1", name};
  }
  Words Remove(const std::string& name) const { return {Pick({"SREM", "HDEL", "ZREM"}), name}; }
  Words Count() const { return {Pick({"SCARD", "HLEN", "ZCARD"})}; }
  const char* Pick(std::array<const char*, 3> names) const {
    return names.at(static_cast<size_t>(type));
  }
};

TEST(BlindAdditions, StayRemovedWhileAnotherLeaderTakesThemIn) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    Random random(seed);
    ChunkedReplica::ResetClock();
    ChunkedReplica remover(1);
    ChunkedReplica other(2);
    ChunkedReplica fallback(3);
    const NamedCommands commands{static_cast<AddedType>(random.Below(3))};
    std::set<std::string> members;
    const auto add = [&](ChunkedReplica* replica, const std::string& name) {
      replica == &fallback ? replica->RunOnOwnRecord(commands.Add(name), true)
                           : replica->Run(commands.Add(name));
      members.insert(name);
    };
    for (uint64_t left = random.Below(20); left > 0; --left) add(&other, std::to_string(left));
    if (random.Chance(1, 5)) {
      other.Run({"PEXPIRE", "1"});
      AdvanceAll({&remover, &other, &fallback}, 10);
      members.clear();
    }
    remover.Join(other, nullptr);
    // The key may be small for one leader and large for the other.
    for (uint64_t left = random.Below(8); left > 0 && !members.empty(); --left) {
      add(&other, fmt::format("late{}", left));
    }
    std::set<std::string> blind;
    for (uint64_t left = random.Between(1, 24); left > 0; --left) {
      add(&fallback, *blind.insert(std::to_string(random.Below(30))).first);
    }
    remover.Join(fallback, nullptr);
    other.Join(fallback, nullptr);

    other.Run(commands.Count());
    for (const std::string& name : blind) {
      if (random.Chance(1, 2)) continue;
      ASSERT_EQ(NumberAfter(&remover, commands.Remove(name)), 1);
      members.erase(name);
    }
    other.Join(remover, nullptr);
    ASSERT_EQ(NumberAfter(&other, commands.Count()), members.size());
    for (const std::string& name : members)
      ASSERT_EQ(NumberAfter(&other, commands.Remove(name)), 1);
  }
}

TEST(BlindAdditions, ThatIncrementStayRemovedWhileAnotherLeaderTakesThemIn) {
  ChunkedReplica remover(1);
  ChunkedReplica other(2);
  ChunkedReplica fallback(3);
  for (int i = 0; i < 20; ++i) other.Run({"HINCRBY", std::to_string(i), "10"});
  fallback.RunOnOwnRecord({"HINCRBY", "19", "5"}, true);
  other.Join(fallback, nullptr);
  remover.Join(other, nullptr);
  EXPECT_EQ(NumberAfter(&other, {"HGET", "19"}), 15);
  EXPECT_EQ(NumberAfter(&remover, {"HDEL", "19"}), 1);
  other.Join(remover, nullptr);
  EXPECT_EQ(NumberAfter(&other, {"HEXISTS", "19"}), 0);

  // The fallback node's total goes on, and counts from the removal.
  fallback.RunOnOwnRecord({"HINCRBY", "19", "2"}, true);
  other.Join(fallback, nullptr);
  EXPECT_EQ(NumberAfter(&other, {"HGET", "19"}), 2);
  EXPECT_EQ(NumberAfter(&other, {"HLEN"}), 20);
}

TEST(BlindAdditions, SurviveTheRemovalOfALaterValueThatHasNotSeenThem) {
  ChunkedReplica remover(1);
  ChunkedReplica other(2);
  ChunkedReplica fallback(3);
  fallback.RunOnOwnRecord({"HSET", "19", "1"}, true);
  for (int i = 0; i < 20; ++i) remover.Run({"HSET", std::to_string(i), "10"});
  other.Join(remover, nullptr);
  other.Join(fallback, nullptr);
  EXPECT_EQ(NumberAfter(&other, {"HGET", "19"}), 10);
  EXPECT_EQ(NumberAfter(&remover, {"HDEL", "19"}), 1);
  other.Join(remover, nullptr);
  EXPECT_EQ(NumberAfter(&other, {"HGET", "19"}), 1);
}

TEST(BlindAdditions, LeaveAnOverfilledRecordOnlyWhenClientsWriteThemAgain) {
  constexpr size_t kElements = 40;
  const NamedCommands commands{AddedType::kSet};
  ChunkedReplica primary(1);
  ChunkedReplica fallback(2);
  primary.writes_notes = true;
  for (size_t i = 0; i < kElements; ++i) {
    fallback.RunOnOwnRecord(commands.Add(std::to_string(i)), true);
  }
  primary.Join(fallback, nullptr);
  primary.Run(commands.Count());
  const std::vector<lattice::Sibling>& own = primary.rows[""].siblings();
  EXPECT_FALSE(std::ranges::any_of(own, IsBlind));
  EXPECT_EQ(std::ranges::count_if(own, IsElement), kElements);
  for (size_t i = 0; i < kElements; ++i) primary.Run(commands.Add(std::to_string(i)));
  EXPECT_EQ(std::ranges::count_if(own, IsElement), ChunkLimits::kOversizeFactor * kFew.elements);
  EXPECT_EQ(NumberAfter(&primary, commands.Count()), kElements);
}

TEST(BlindAdditions, ThatArriveLateStillReplaceAnEarlierOneThatALargeKeyHasTakenIn) {
  ChunkedReplica primary(1);
  ChunkedReplica first(2);
  ChunkedReplica second(3);
  for (int i = 0; i < 20; ++i) primary.Run({"HSET", std::to_string(i), "10"});
  first.RunOnOwnRecord({"HSET", "19", "1"}, true);
  second.RunOnOwnRecord({"HSET", "19", "2"}, true);
  primary.Join(first, nullptr);
  EXPECT_EQ(NumberAfter(&primary, {"HGET", "19"}), 1);
  primary.Join(second, nullptr);
  EXPECT_EQ(NumberAfter(&primary, {"HGET", "19"}), 2);
}

TEST(BlindAdditions, AreOnlyCommandsWithoutACondition) {
  for (const Words& words : std::vector<Words>{{"zadd", "CH", "1", "a"}, {"HMSET", "a", "b"}}) {
    EXPECT_TRUE(IsAddition(Views(words))) << words[0];
  }
  for (const Words& words : std::vector<Words>{{"ZADD", "ch", "nx", "1", "a"},
                                               {"ZADD", "GT", "1", "a"},
                                               {"HSETNX", "a", "b"},
                                               {"INCR"},
                                               {"RPUSH", "a"},
                                               {"XADD", "*", "a", "b"},
                                               {"SREM", "a"}}) {
    EXPECT_FALSE(IsAddition(Views(words))) << words[0];
  }
}

}  // namespace
}  // namespace eddy::types
