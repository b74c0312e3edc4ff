#include "storage/features/voted/chunk_log.h"

#include <array>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "model/types/chunks/chunks.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {
namespace {

class ChunkLogTest : public ::testing::Test {
 protected:
  static constexpr lattice::Author kLeader{.actor = {.high = 1, .low = 1}, .history = {}};

  lattice::Record With(lattice::Record record, std::string field, std::string value = {}) {
    record.Edit(kLeader, {},
                {{.dot = {kLeader.actor, ++counter_},
                  .timestamp = {},
                  .value = std::move(value),
                  .field = std::move(field)}});
    return record;
  }
  static lattice::Record Without(lattice::Record record, size_t place) {
    record.Edit(kLeader, std::array{place}, {});
    return record;
  }
  // The voted row of a key with this log and version.
  std::string Row(const ChunkLog& log, char version) {
    root_.Delete(lattice::CausalContext(root_.context()));
    root_ = With(root_, "c", std::string(kChunksVersionBytes, version));
    if (!log.empty()) root_ = With(root_, std::string(kChunkLogField), log.Encode());
    const lattice::Round round{1, {kLeader.actor, 1}};
    return EncodeVoted({{round, counter_}, round, EncodeRecord(root_)});
  }

  uint64_t counter_ = 0;
  lattice::Record root_ = *lattice::Record::FromParts(types::ContextOfLevels(1), {});
};

TEST_F(ChunkLogTest, GivesTheLastStateWhicheverEarlierOneIsStored) {
  std::vector<lattice::Record> states = {With(With({}, "sa"), "sb")};
  states.push_back(With(states.back(), "sc"));
  states.push_back(Without(states.back(), 0));
  states.push_back(Without(states.back(), 1));
  states.push_back(With(states.back(), "sa"));
  ChunkLog log;
  for (size_t i = 1; i < states.size(); ++i) log.AddDifference("x", states[i - 1], states[i]);
  for (const lattice::Record& stored : states) {
    EXPECT_EQ(log.Apply("x", EncodeRecord(stored)), EncodeRecord(states.back()));
  }
  EXPECT_EQ(SiblingsIn(log.entries().at("x")), 1u);
}

TEST_F(ChunkLogTest, AnOutdatedLogBringsNothingBack) {
  const lattice::Record added = With({}, "sa");
  ChunkLog log;
  log.AddDifference("x", {}, added);
  const std::string removed = EncodeRecord(Without(added, 0));
  EXPECT_EQ(log.Apply("x", removed), removed);
}

TEST_F(ChunkLogTest, ScatteredRemovalsStayDecodable) {
  std::vector<lattice::Sibling> siblings;
  std::vector<size_t> every_other;
  for (size_t i = 0; i < 3 * lattice::CausalContext::kIntervalsMax; ++i) {
    siblings.push_back({.dot = {kLeader.actor, i + 1}, .timestamp = {}, .value = {}, .field = "l"});
    if (i % 2 == 0) every_other.push_back(i);
  }
  lattice::Record before;
  before.Edit(kLeader, {}, std::move(siblings));
  lattice::Record after = before;
  after.Edit(kLeader, every_other, {});
  ChunkLog log;
  log.AddDifference("x", before, after);
  EXPECT_EQ(log.Apply("x", EncodeRecord(before)), EncodeRecord(after));
}

TEST_F(ChunkLogTest, IsTakenOutOfTheKeysOwnRecord) {
  ChunkLog log;
  log.Add("x", With({}, "sa"));
  lattice::Record root = *DecodeRecord(Row(log, 'v'));
  EXPECT_EQ(ChunkLog::TakeFrom(&root)->entries(), log.entries());
  EXPECT_EQ(root.siblings().size(), 1u);

  root = With({}, std::string(kChunkLogField), "\x05x");
  EXPECT_EQ(ChunkLog::TakeFrom(&root).error().code, Code::kCorruption);
}

TEST_F(ChunkLogTest, AFlushKeepsTheVersionThatTransactionsCompare) {
  ChunkLog log;
  log.Add("x", With({}, "sa"));
  const std::string logged = Row(log, 'v');
  EXPECT_EQ(VersionAt(logged), VersionAt(Row({}, 'v')));
  EXPECT_NE(VersionAt(logged), VersionAt(Row(log, 'w')));
}

TEST_F(ChunkLogTest, TheIndexNameOfAnotherKindOfBucketIsNoVersion) {
  EXPECT_FALSE(HasVotedChunks(EncodeRecord(With(root_, "c", "12345678*"))));
}

TEST_F(ChunkLogTest, OnlyAddedElementsNeedDiskSpace) {
  const lattice::Record one = With({}, "sa");
  ChunkLog log;
  log.AddDifference("x", {}, one);
  const std::string first = Row(log, '1');
  const lattice::Record two = With(one, "sb");
  log.AddDifference("x", one, two);
  const std::string added = Row(log, '2');
  log.AddDifference("x", two, Without(two, 0));
  EXPECT_TRUE(HasUnseenElements(added, first));
  EXPECT_FALSE(HasUnseenElements(Row(log, '3'), added));
}

}  // namespace
}  // namespace eddy::storage
