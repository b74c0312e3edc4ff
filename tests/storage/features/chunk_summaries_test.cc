// A chunk's summary is always that of the chunk as it is stored, and a reader gets the chunks
// themselves while any summary may be missing.
#include "storage/features/chunk_summaries.h"

#include <string>
#include <vector>

#include "model/types/chunks/chunk_summary.h"
#include "model/types/chunks/chunks.h"
#include "storage/identity.h"
#include "tests/storage/store_fixture.h"

namespace eddy::storage {
namespace {

class ChunkSummariesTest : public StoreTest {
 protected:
  using Summaries = ScanVerb::Summaries;

  ChunkSummariesTest() { Open(); }

  void Open() { EXPECT_TRUE(OpenIdentity(&engine_, {.cluster = "c"}, &random_).has_value()); }

  static std::string ChunkKey(uint64_t number) {
    return KeyOfChunk(kKey, types::ChunkOf(std::to_string(number), 1));
  }

  void AddMember(uint64_t chunk, Durability durability = Durability::kSync) {
    Record record;
    const ActorId actor{.high = 2, .low = ++members_};
    record.Edit({.actor = actor}, {},
                {{.dot = {actor, 1}, .field = "s" + std::to_string(members_)}});
    Execute(1, JoinVerb{EncodeRecord(record)}, durability, ChunkKey(chunk));
  }

  // Returns whether summaries are missing.
  bool Begin() { return Execute(1, SummaryVerb{}).front().summaries_missing; }

  void BuildMissing() {
    const auto page =
        Execute(1, ScanVerb{.end = {}, .summaries = Summaries::kToo}, Durability::kSync, "");
    for (const ScannedRow& row : page.front().rows) {
      Execute(2, SummaryVerb{SummaryVerb::Step::kRewrite}, Durability::kSync, row.key);
    }
    Execute(3, SummaryVerb{SummaryVerb::Step::kFinish});
    Settle();
  }

  // All pages.
  std::vector<ScannedRow> Chunks(Summaries summaries) {
    std::vector<ScannedRow> rows;
    for (std::string from = KeyOfChunk(kKey, std::string(1, '\0')); !from.empty();) {
      const ScanVerb scan{.end = KeyBehindChunks(kKey), .rows_max = 3, .summaries = summaries};
      StoreResult page = Execute(1, scan, Durability::kSync, from).front();
      rows.insert(rows.end(), page.rows.begin(), page.rows.end());
      from = page.next;
    }
    return rows;
  }

  void ExpectRightSummaries() {
    const std::vector<ScannedRow> chunks = Chunks(Summaries::kLeftOut);
    const std::vector<ScannedRow> summaries = Chunks(Summaries::kInstead);
    ASSERT_EQ(summaries.size(), chunks.size());
    for (size_t i = 0; i < chunks.size(); ++i) {
      EXPECT_EQ(summaries[i].key, chunks[i].key);
      EXPECT_EQ(summaries[i].digest, chunks[i].digest);
      EXPECT_EQ(types::DecodeSummary(*summaries[i].record),
                types::SummaryOfRecord(*DecodeRecord(*chunks[i].record)));
    }
  }

  Random random_{1};
  uint64_t members_ = 0;
};

TEST_F(ChunkSummariesTest, FollowTheirChunksThroughJoinsRemovalsAndCrashes) {
  EXPECT_FALSE(Begin());
  AddMember(0);
  Settle();
  for (int step = 0; step < 400; ++step) {
    const uint64_t chunk = random_.Below(8);
    const Durability durability = random_.Chance(1, 3) ? Durability::kMemory : Durability::kSync;
    AddMember(chunk, durability);
    if (random_.Chance(1, 5)) Execute(2, DeleteVerb{}, durability, ChunkKey(random_.Below(8)));
    Commit();
    if (const auto rows = Chunks(Summaries::kLeftOut); random_.Chance(1, 5)) {
      const ScannedRow& row = rows[random_.Below(rows.size())];
      Execute(3, RemoveVerb{row.digest}, Durability::kSync, row.key);
      Commit();
    }
    if (random_.Chance(1, 4)) Sync();
    if (random_.Chance(1, 10)) Crash(random_.Below(engine_.unsynced_batches() + 1));
    ASSERT_NO_FATAL_FAILURE(ExpectRightSummaries()) << step;
  }
}

TEST_F(ChunkSummariesTest, AreNotSearchedForInADirectoryThatNeverHadAChunk) {
  EXPECT_FALSE(Begin());
  Settle();
  Crash(0);
  AddMember(1);
  Settle();
  EXPECT_FALSE(Begin());
  ExpectRightSummaries();
}

TEST_F(ChunkSummariesTest, AreBuiltForOlderChunksAndNotUsedBefore) {
  for (uint64_t chunk = 0; chunk < 8; ++chunk) AddMember(chunk);
  Settle();
  WriteBatch as_before = {{Space::kMeta, std::string(kSummariesRow), std::nullopt}};
  for (uint64_t chunk = 0; chunk < 8; ++chunk) {
    as_before.push_back({Space::kData, KeyOfSummary(ChunkKey(chunk)), std::nullopt});
  }
  ASSERT_TRUE(engine_.Write(as_before, Logging::kLogged).has_value());
  EXPECT_TRUE(Begin());
  AddMember(1);
  Settle();
  const std::vector<ScannedRow> rows = Chunks(Summaries::kInstead);
  EXPECT_EQ(rows.size(), 8U);
  for (const ScannedRow& row : rows) EXPECT_FALSE(types::IsSummary(*row.record));
  BuildMissing();
  ExpectRightSummaries();
  Crash();
  EXPECT_FALSE(Begin());
}

TEST_F(ChunkSummariesTest, AreBuiltAgainAfterRowsWereLost) {
  for (uint64_t chunk = 0; chunk < 8; ++chunk) AddMember(chunk);
  Settle();
  const WriteBatch salvage = {{Space::kData, ChunkKey(1), std::nullopt},
                              {Space::kData, KeyOfSummary(ChunkKey(2)), std::nullopt},
                              {Space::kMeta, DamageRowKey(0), DamageRowValue(0)}};
  ASSERT_TRUE(engine_.Write(salvage, Logging::kLogged).has_value());
  Open();
  Crash();
  EXPECT_TRUE(Begin());
  BuildMissing();
  ExpectRightSummaries();
}

TEST_F(ChunkSummariesTest, AreNoRecordsForOtherScans) {
  AddMember(1);
  Settle();
  EXPECT_EQ(Execute(1, ScanVerb{.end = {}}, Durability::kSync, "").front().rows.size(), 1U);
}

TEST_F(ChunkSummariesTest, ACorruptOneNamesItsChunkAndSaysNothingOfIt) {
  AddMember(1);
  Settle();
  ASSERT_TRUE(engine_.Rot(Space::kData, KeyOfSummary(ChunkKey(1)), 3));
  const std::vector<ScannedRow> rows = Chunks(Summaries::kInstead);
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0].key, ChunkKey(1));
  EXPECT_FALSE(rows[0].record.has_value());
}

}  // namespace
}  // namespace eddy::storage
