// Replicas of one key that run commands apart, lose and repeat messages, and forget what was not
// synced when they crash: whatever they join in the end is what the promises say.
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/command.h"
#include "model/types/reply.h"

namespace eddy::types {
namespace {

using lattice::Record;

constexpr WallTime kNow{std::chrono::milliseconds(1'000'000)};

class Replica {
 public:
  explicit Replica(uint64_t number) : actor_{.high = 0, .low = number} {}

  std::string Run(const std::vector<std::string_view>& words) {
    const EditTerms terms{.author = {actor_, {history_}},
                          .first_counter = counter_ + 1,
                          .dots = DotsFor(words),
                          .timestamp = {(uint64_t{1'000'000} << 16) + ++clock_},
                          .now = kNow,
                          .random = counter_};
    counter_ += terms.dots;
    return Edit(words, terms, &record);
  }
  void Sync() { synced_ = record; }
  void Crash() {
    record = synced_;
    // Counters are leased ahead, so none comes twice.
    counter_ += 10;
    history_ = counter_ + 1;
  }

  Record record;

 private:
  const ActorId actor_;
  uint64_t counter_ = 0;
  uint64_t history_ = 1;
  inline static uint64_t clock_ = 0;
  Record synced_;
};

std::string TextOf(const std::string& reply) {
  const auto value = ReplyReader(reply).Next();
  return value ? std::string(value->text) : std::string();
}

int64_t NumberOf(const Record& record) {
  return ParseInteger(TextOf(Look(std::vector<std::string_view>{"GET"}, record, kNow, 0)))
      .value_or(0);
}

// What a replica knows of the additions, beside the number: those that it has heard of, and those
// that a reset has seen.
struct Known {
  std::map<int, int64_t> added;
  std::set<int> reset;

  void Join(const Known& other) {
    added.insert(other.added.begin(), other.added.end());
    reset.insert(other.reset.begin(), other.reset.end());
  }
  int64_t Sum() const {
    int64_t sum = 0;
    for (const auto& [addition, by] : added) sum += reset.contains(addition) ? 0 : by;
    return sum;
  }
};

std::string Show(const Record& record, const std::vector<std::string_view>& words) {
  return Look(words, record, kNow, 0);
}

TEST(Merge, AnExpiryKeepsTheValueThatShows) {
  for (const uint64_t earlier : {1U, 3U}) {
    Replica a(earlier);
    Replica b(2);
    a.Run({"SET", "earlier"});
    b.Run({"SET", "later"});
    a.record.Join(b.record);
    a.Run({"EXPIRE", "100"});
    EXPECT_EQ(TextOf(Show(a.record, {"GET"})), "later");
  }
}

TEST(Merge, OppositeInfinitiesLeaveAScoreOfZero) {
  Replica a(1);
  Replica b(2);
  a.Run({"ZADD", "inf", "member"});
  b.Run({"ZINCRBY", "-inf", "member"});
  a.record.Join(b.record);
  EXPECT_EQ(Elements(a.record, kNow).Find("member")->score, 0);
}

TEST(Merge, AStreamHasTheEntriesOfBothSidesAndGroupsGoOnBehindBoth) {
  Replica a(1);
  Replica b(2);
  a.Run({"XADD", "s", "1-1", "from", "both"});
  a.Run({"XGROUP|CREATE", "s", "g", "0"});
  b.record = a.record;
  a.Run({"XADD", "s", "2-1", "from", "a"});
  b.Run({"XADD", "s", "2-1", "from", "b"});
  b.Run({"XADD", "s", "3-1", "from", "b"});
  a.Run({"XREADGROUP", "s", "g", "ann", ">", "0", "ACK"});
  b.Run({"XREADGROUP", "s", "g", "bob", ">", "0", "ACK"});
  Record joined = a.record;
  joined.Join(b.record);
  EXPECT_EQ(Show(joined, {"XLEN", "s"}), Show(b.record, {"XLEN", "s"}).replace(1, 1, "\x04"))
      << "two entries have one id";
  a.record = joined;
  EXPECT_EQ(TextOf(a.Run({"XADD", "s", "3-*", "from", "joined"})), "3-2");
  const std::string pending = Show(joined, {"XPENDING", "s", "g"});
  ReplyReader reader(pending);
  reader.Next();
  EXPECT_EQ(reader.Next()->number, 3);
  EXPECT_EQ(reader.Next()->text, "1-1");
  EXPECT_EQ(reader.Next()->text, "3-1");
  const std::string next = a.Run({"XREADGROUP", "s", "g", "ann", ">", "0", "ACK"});
  EXPECT_EQ(ReplyReader(next).Next()->number, 1) << "only what was added since";
}

TEST(Merge, AHyperLogLogHasCountedWhatEitherSideHas) {
  Replica a(1);
  Replica b(2);
  Replica all(3);
  a.Run({"PFADD", "both"});
  b.record = a.record;
  for (int i = 0; i < 5000; ++i) {
    const std::string element = std::to_string(i);
    (i % 2 == 0 ? a : b).Run({"PFADD", element});
    all.Run({"PFADD", element});
  }
  all.Run({"PFADD", "both"});
  const auto count = [](const Record& record) {
    return ReplyReader(Look(std::vector<std::string_view>{"PFCOUNT"}, record, kNow, 0))
        .Next()
        ->number;
  };
  Record joined = a.record;
  joined.Join(b.record);
  EXPECT_EQ(count(joined), count(all.record));
  // The next write makes one of the two.
  a.record = joined;
  a.Run({"PFADD", "new"});
  all.Run({"PFADD", "new"});
  EXPECT_EQ(count(a.record), count(all.record));
  EXPECT_EQ(a.record.siblings().size(), 2u) << "registers and the key's expiry";
  b.record.Join(a.record);
  EXPECT_EQ(b.record, a.record);
}

TEST(Merge, NoAdditionIsLostOrComesTwiceThroughSetsDeletesAndCrashes) {
  for (uint64_t seed = 0; seed < 4'000; ++seed) {
    Random random(seed);
    std::vector<Replica> replicas;
    for (uint64_t i = random.Between(2, 4); i > 0; --i) replicas.emplace_back(i);
    std::vector<Known> known(replicas.size());
    std::vector<Known> synced(replicas.size());
    std::vector<std::pair<Record, Known>> wire;
    int additions = 0;
    for (uint64_t steps = random.Between(5, 60); steps > 0; --steps) {
      const size_t at = random.Below(replicas.size());
      Replica& replica = replicas[at];
      const uint64_t what = random.Below(10);
      if (what < 4) {
        const int64_t by = static_cast<int64_t>(random.Between(1, 9));
        replica.Run({"INCRBY", std::to_string(by)});
        known[at].added[additions++] = by;
        wire.emplace_back(replica.record, known[at]);
      } else if (what < 5) {
        if (random.Chance(1, 2)) {
          replica.Run({"SET", "0"});
        } else {
          replica.Run({"DEL"});
        }
        for (const auto& [addition, by] : known[at].added) known[at].reset.insert(addition);
        wire.emplace_back(replica.record, known[at]);
      } else if (what < 8 && !wire.empty()) {
        const auto& [record, of_others] = wire[random.Below(wire.size())];
        replica.record.Join(record);
        known[at].Join(of_others);
      } else if (what < 9) {
        replica.Sync();
        synced[at] = known[at];
      } else {
        replica.Crash();
        known[at] = synced[at];
      }
      ASSERT_EQ(NumberOf(replica.record), known[at].Sum()) << "seed " << seed;
    }
  }
}

std::set<std::string> MembersOf(const Record& record) {
  std::set<std::string> members;
  const std::string reply = Look(std::vector<std::string_view>{"SMEMBERS"}, record, kNow, 0);
  ReplyReader reader(reply);
  reader.Next();
  while (const auto member = reader.Next()) members.emplace(member->text);
  return members;
}

TEST(Merge, BothSidesAddsStayAndARemovalTakesWhatItHasSeen) {
  Replica a(1);
  Replica b(2);
  a.Run({"SADD", "old", "gone", "again"});
  b.record.Join(a.record);
  a.Run({"SREM", "gone", "again"});
  a.Run({"SADD", "left"});
  b.Run({"SADD", "right", "gone"});
  b.Run({"SREM", "again"});
  Record joined = a.record;
  joined.Join(b.record);
  EXPECT_EQ(MembersOf(joined), (std::set<std::string>{"old", "gone", "left", "right"}));
  Record other = b.record;
  other.Join(a.record);
  EXPECT_EQ(joined, other);
}

TEST(Merge, WritingTheSameScoreAgainWinsOverAnEarlierConcurrentScore) {
  Replica a(1);
  Replica b(2);
  a.Run({"ZADD", "1", "member"});
  b.record = a.record;
  a.Run({"ZADD", "2", "member"});
  b.Run({"ZADD", "1", "member"});
  a.record.Join(b.record);
  EXPECT_EQ(Elements(a.record, kNow).Find("member")->score, 1);
}

TEST(Merge, TheFingerprintShowsChangesButNotRenewals) {
  Replica a(1);
  Replica b(2);
  a.Run({"ZADD", "1", "one", "2", "two"});
  b.Run({"ZINCRBY", "1", "two"});
  a.record.Join(b.record);
  const std::string watched = Show(a.record, {"EDDY.FINGERPRINT"});
  for (int i = 0; i < 2; ++i) {
    a.Run({"ZADD", "1", "one", "3", "two", "1", "one"});
    EXPECT_EQ(Show(a.record, {"EDDY.FINGERPRINT"}), watched);
  }
  a.Run({"ZREM", "one"});
  a.Run({"ZADD", "1", "one"});
  EXPECT_NE(Show(a.record, {"EDDY.FINGERPRINT"}), watched);
}

TEST(Merge, AListThatAllSidesHavePushedToTakesAnElementWhereItIsTold) {
  const auto values_of = [](Replica* list) {
    const std::string reply = list->Run({"LRANGE", "0", "-1"});
    ReplyReader reader(reply);
    reader.Next();
    std::vector<std::string> values;
    while (const auto value = reader.Next()) values.emplace_back(value->text);
    return values;
  };
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    std::vector<Replica> sides = {Replica(1), Replica(2), Replica(3), Replica(4), Replica(5)};
    int made = 0;
    for (size_t i = 0; i < 2 * sides.size(); ++i)
      sides[i / 2].Run({"RPUSH", std::to_string(++made)});
    Replica& list = sides[random.Below(sides.size())];
    for (const Replica& side : sides) list.record.Join(Record(side.record));
    std::vector<std::string> expected = values_of(&list);
    for (int step = 0; step < 10; ++step) {
      const auto at = static_cast<std::ptrdiff_t>(random.Below(expected.size()));
      const std::string value = std::to_string(++made);
      if (random.Chance(1, 2)) {
        list.Run({"LSET", std::to_string(at), value});
        expected.begin()[at] = value;
      } else {
        const bool before = random.Chance(1, 2);
        list.Run({"LINSERT", before ? "BEFORE" : "AFTER", expected.begin()[at], value});
        expected.insert(expected.begin() + at + (before ? 0 : 1), value);
      }
      ASSERT_EQ(values_of(&list), expected) << "seed " << seed << ", step " << step;
    }
  }
}

TEST(Merge, ADeleteLeavesWhatItHasNotSeen) {
  Replica a(1);
  Replica b(2);
  a.Run({"HSET", "f", "1", "g", "2"});
  b.record.Join(a.record);
  a.Run({"DEL"});
  b.Run({"HSET", "h", "3"});
  a.record.Join(b.record);
  const std::string all = Look(std::vector<std::string_view>{"HGETALL"}, a.record, kNow, 0);
  ReplyReader reader(all);
  EXPECT_EQ(reader.Next()->number, 1);
  EXPECT_EQ(reader.Next()->text, "h");
}

TEST(Merge, OfTwoTypesOneShowsAndTheNextWriteEndsTheOther) {
  Replica a(1);
  Replica b(2);
  a.Run({"HSET", "f", "1"});
  b.Run({"RPUSH", "x"});
  a.record.Join(b.record);
  const std::vector<std::string_view> type = {"TYPE"};
  EXPECT_EQ(TextOf(Look(type, a.record, kNow, 0)), "hash");
  a.Run({"HSET", "g", "2"});
  a.Run({"HDEL", "f", "g"});
  EXPECT_EQ(TextOf(Look(type, a.record, kNow, 0)), "none");
  EXPECT_TRUE(a.record.IsTombstone());
}

TEST(Merge, AnExpiryOfAFormerLifeDoesNotEndTheNextOne) {
  Replica a(1);
  Replica b(2);
  a.Run({"SADD", "x"});
  b.record.Join(a.record);
  b.Run({"PEXPIRE", "1000"});
  a.Run({"DEL"});
  a.Run({"SADD", "y"});
  a.record.Join(b.record);
  EXPECT_EQ(Elements(a.record, kNow).expires_at(), lattice::Sibling::kNever);
  EXPECT_EQ(Elements(a.record, kNow + std::chrono::hours(1)).size(), 1u);
}

TEST(Merge, AnAdditionToAFieldThatHasExpiredIsNoHash) {
  lattice::Record a;
  const auto run = [&](lattice::Record* record, uint64_t side, uint64_t counter,
                       const std::vector<std::string_view>& words) {
    const EditTerms terms{.author = {.actor = {.high = 1, .low = side}, .history = {}},
                          .first_counter = counter,
                          .dots = DotsFor(words),
                          .timestamp = {counter},
                          .now = WallTime(std::chrono::milliseconds(1))};
    Edit(words, terms, record);
  };
  run(&a, 1, 1, {"HSET", "f", "3"});
  lattice::Record b = a;
  run(&a, 1, 10, {"HPEXPIREAT", "5", "FIELDS", "1", "f"});
  run(&b, 2, 10, {"HINCRBY", "f", "4"});
  a.Join(b);
  EXPECT_EQ(Elements(a, WallTime(std::chrono::milliseconds(4))).type(), Type::kHash);
  EXPECT_EQ(Elements(a, WallTime(std::chrono::milliseconds(5))).type(), Type::kNone);
}

}  // namespace
}  // namespace eddy::types
