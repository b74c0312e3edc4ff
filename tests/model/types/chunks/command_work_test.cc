// A command on a large collection copies, sorts and counts what it touches, and not the rest of its
// records. Each shortcut gives the result of the long way.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/random.h"
#include "model/types/chunks/contents_change.h"
#include "model/types/chunks/own_reach.h"
#include "model/types/chunks/pending_search.h"
#include "model/types/chunks/view_marks.h"
#include "model/types/reply.h"
#include "tests/model/types/chunks/chunked_replica.h"

namespace eddy::types {
namespace {

constexpr ChunkLimits kOneRecordLimits{.elements = 0};
constexpr WallTime kLaterExpiry = kChunkedNow + std::chrono::seconds(1);

// The command, followed by the numbers from 1 to `count`.
Words WithNumbers(Words words, int count) {
  for (int i = 1; i <= count; ++i) words.push_back(std::to_string(i));
  return words;
}

Record RecordAfter(const std::vector<Words>& commands) {
  ChunkedReplica replica(1, kOneRecordLimits);
  replica.RunTurn(commands);
  return replica.rows[""];
}

// The groups "g" and "h" have each read all of its 100 entries.
Record RecordWithTwoGroups() {
  std::vector<Words> commands;
  for (int i = 1; i <= 100; ++i) commands.push_back({"XADD", "s", std::to_string(i), "f", "v"});
  for (const char* group : {"g", "h"}) {
    commands.push_back({"XGROUP|CREATE", "s", group, "0"});
    commands.push_back({"XREADGROUP", "s", group, "ann", ">", "100", "ACK"});
  }
  return RecordAfter(commands);
}

// It has removed 50 counters of another replica, which has since added 1 to the counter "7".
ChunkedReplica ReplicaWithMarks(const ChunkLimits& limits) {
  ChunkedReplica counting(1, limits);
  ChunkedReplica removing(2, limits);
  std::vector<Words> increments;
  for (int i = 1; i <= 50; ++i) increments.push_back({"HINCRBY", std::to_string(i), "10"});
  counting.RunTurn(increments);
  counting.Run({"HSET", "kept", "v"});
  removing.Join(counting, nullptr);
  removing.Run(WithNumbers({"HDEL"}, 50));
  counting.Run({"HINCRBY", "7", "1"});
  removing.Join(counting, nullptr);
  return removing;
}

TEST(CommandWork, AViewCopiesOnlyTheMarksOfItsOwnCounters) {
  const Record record = ReplicaWithMarks(kOneRecordLimits).rows[""];
  const std::array records = {&record, &record};
  EXPECT_EQ(AllMarksOf(records).size(), 50U);
  const std::vector<lattice::Mark> marks = MarksOfTotals(records, record.siblings());
  ASSERT_EQ(marks.size(), 1U);
  EXPECT_EQ(marks[0].field, "h7");
  EXPECT_TRUE(MarksOfTotals(records, {}).empty());
}

TEST(CommandWork, ACounterStillCountsFromItsMark) {
  for (const ChunkLimits& limits : {kFew, kOneRecordLimits}) {
    const std::string reply = ReplicaWithMarks(limits).Run({"HGET", "7"});
    EXPECT_EQ(ReplyReader(reply).Next()->text, "1");
  }
}

TEST(CommandWork, TheWholeKeyKeepsTheMarksOfCountersThatAreGone) {
  ChunkBook book("book");
  ChunkedKey key(ReplicaWithMarks(kOneRecordLimits).rows[""], &book, kFew, kScratchTerms);
  const auto whole = key.Whole();
  ASSERT_TRUE(whole && *whole);
  EXPECT_EQ((*whole)->marks().size(), 50U);
}

TEST(CommandWork, ASearchSortsOnlyThePendingEntriesInItsRanges) {
  const Record record = RecordWithTwoGroups();
  const std::set<PendingRange> ranges = {
      {"g", {{40, 0}, {40, 0}}}, {"h", {{91, 0}, kStreamIdMax, 2, true}}, {"absent"}};
  PendingSearch search(ranges);
  search.Add(record, 0);
  EXPECT_EQ(search.candidates(), 11U);
  std::vector<uint64_t> ids;
  for (const PendingSearch::Found& found : search.Find()) ids.push_back(found.id.ms);
  EXPECT_EQ(ids, (std::vector<uint64_t>{40, 100, 99}));
}

// Returns whether the edit was counted without the other siblings.
bool ExpectRightCount(const Record& record, const std::vector<size_t>& dropped,
                      std::vector<lattice::Sibling> added) {
  const lattice::Author author{.actor = {.high = UINT64_MAX, .low = 1}, .history = {}};
  for (size_t i = 0; i < added.size(); ++i) added[i].dot = {author.actor, i + 1};
  const lattice::Excerpt excerpt(record);
  const ContentsChange change(excerpt, dropped, added);
  if (!change.CountsApart()) return false;
  Contents contents = ContentsOf(record.siblings(), kChunkedNow);
  change.ApplyTo(kChunkedNow, &contents);
  Record edited = record;
  edited.Edit(author, dropped, added);
  EXPECT_TRUE(contents == ContentsOf(edited.siblings(), kChunkedNow));
  return true;
}

TEST(CommandWork, RemovingOrReplacingAnElementCountsOnlyThatOne) {
  for (const Record& record :
       {RecordAfter({WithNumbers({"RPUSH"}, 20)}), RecordAfter({WithNumbers({"HSET"}, 40)}),
        RecordAfter({WithNumbers({"ZADD"}, 40)}), RecordWithTwoGroups()}) {
    const size_t size = record.siblings().size();
    for (const size_t place : {size_t{0}, size / 2, size - 2, size - 1}) {
      EXPECT_TRUE(ExpectRightCount(record, {place}, {})) << place;
      EXPECT_TRUE(ExpectRightCount(record, {place}, {record.siblings()[place]})) << place;
    }
  }
}

TEST(CommandWork, CountingAnEditGivesWhatCountingTheRecordWould) {
  Random random(1);
  const auto draw = [&random](uint64_t counter) {
    lattice::Sibling sibling;
    sibling.dot = {{.high = 0, .low = 1}, counter};
    sibling.timestamp.value = random.Below(4);
    const std::array<std::string_view, 6> prefixes = {"h", "l", "xe", "xp\1g", "xc", "e"};
    sibling.field = prefixes[random.Below(prefixes.size())];
    AppendBigEndian64(&sibling.field, random.Below(4));
    AppendBigEndian64(&sibling.field, 0);
    AppendBytes(&sibling.value, random.Chance(1, 2) ? "ann" : "bob");
    sibling.chain = random.Chance(1, 8) ? 1 : 0;
    if (random.Chance(1, 8)) sibling.expires_at = random.Chance(1, 2) ? kChunkedNow : kLaterExpiry;
    return sibling;
  };
  constexpr int kEdits = 2000;
  int counted_apart = 0;
  for (int edit = 0; edit < kEdits && !HasFailure(); ++edit) {
    std::vector<lattice::Sibling> siblings;
    std::vector<size_t> dropped;
    for (size_t place = 0; place < 8; ++place) {
      siblings.push_back(draw(place + 1));
      if (random.Chance(1, 5)) dropped.push_back(place);
    }
    Record record;
    record.Edit(kScratchTerms.author, {}, siblings);
    std::vector<lattice::Sibling> added(random.Below(4));
    std::ranges::generate(added, [&] { return draw(1); });
    counted_apart += ExpectRightCount(record, dropped, added) ? 1 : 0;
  }
  EXPECT_GT(counted_apart, kEdits / 4);
  EXPECT_LT(counted_apart, kEdits);
}

TEST(CommandWork, AKeyWithoutChunksShowsACommandOnlyWhatItTouches) {
  const auto reach_in = [](const Record& record, const Words& words) {
    return ReachInOwnRecord(Views(words), ContentsOf(record.siblings(), kChunkedNow)).kind;
  };
  const Record list = RecordAfter({WithNumbers({"RPUSH"}, 100)});
  EXPECT_EQ(reach_in(list, {"LLEN"}), Reach::Kind::kSize);
  EXPECT_EQ(reach_in(list, {"LPUSH", "a"}), Reach::Kind::kEnds);
  EXPECT_EQ(reach_in(list, {"EDDY.REVISION"}), Reach::Kind::kAll);
  const Record set = RecordAfter({WithNumbers({"SADD"}, 100)});
  EXPECT_EQ(reach_in(set, WithNumbers({"SADD"}, 16)), Reach::Kind::kNames);
  EXPECT_EQ(reach_in(set, WithNumbers({"SADD"}, 17)), Reach::Kind::kAll);

  // The next write must drop the list that the set hides.
  ChunkedReplica merged(2, kOneRecordLimits);
  merged.Run({"SADD", "a"});
  merged.rows[""].Join(list);
  EXPECT_EQ(reach_in(merged.rows[""], {"SADD", "b"}), Reach::Kind::kAll);
}

TEST(CommandWork, OneTurnFillsAndEmptiesANewKeyAsOneRecordWould) {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    Random random(seed);
    const auto draw = [&]() -> Words {
      const std::string n = std::to_string(random.Below(12));
      const std::array<std::vector<Words>, 3> of_types = {
          std::vector<Words>{{"LPUSH", n},
                             {"RPUSH", n, n},
                             {"LPOP"},
                             {"RPOP", "2"},
                             {"LLEN"},
                             {"LINDEX", "-1"},
                             {"LRANGE", "0", n},
                             {"LTRIM", "1", "-1"}},
          std::vector<Words>{{"HSET", n, n},
                             {"HINCRBY", n, "1"},
                             {"HDEL", n},
                             {"HLEN"},
                             {"HGET", n},
                             {"HPEXPIRE", "5", "FIELDS", "1", n},
                             {"PTTL"}},
          std::vector<Words>{{"ZADD", n, n},
                             {"ZINCRBY", "3", n},
                             {"ZREM", n},
                             {"ZCARD"},
                             {"ZPOPMIN"},
                             {"ZRANGE", "0", "-1", "WITHSCORES"}}};
      const std::vector<Words>& commands = of_types[seed % of_types.size()];
      return commands[random.Below(commands.size())];
    };
    ChunkedReplica chunked(1, {.elements = 8});
    ChunkedReplica whole(1, kOneRecordLimits);
    for (int turn = 0; turn < 3; ++turn) {
      std::vector<Words> commands(25);
      std::ranges::generate(commands, draw);
      ASSERT_EQ(chunked.RunTurn(commands), whole.RunTurn(commands))
          << "seed " << seed << ": " << testing::PrintToString(commands);
      whole.now = chunked.now += std::chrono::milliseconds(10);
    }
  }
}

}  // namespace
}  // namespace eddy::types
