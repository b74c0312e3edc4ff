// Known Merkle trees equal those of the stored records: after a crash at any moment, and after a
// setting has given a bucket to another tree.
#include "storage/trees/tree_journal.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/scan.h"
#include "storage/store.h"

namespace eddy::storage {
namespace {

class JournaledTrees : public testing::Test {
 protected:
  static constexpr unsigned kBits = 2;
  static constexpr uint32_t kPartitions = 4;

  void SetUp() override {
    Start();
    BuildAll();
  }

  void Start() {
    store_.reset();
    trees_.emplace(TreeKeeper::Options{
        .partition_bits = kBits,
        .replicas_of = [this](std::string_view bucket) { return bucket == "small" ? small_n_ : 3; },
        .replicas_digest = [this] { return Digest{0, small_n_}; },
        .fine_slots = {0}});
    journal_.emplace(&engine_, &*trees_,
                     TreeJournal::Options{.half_bytes = 1024, .saved_bytes_max = 1});
    const uint64_t revision = engine_.Revision();
    ASSERT_TRUE(engine_.Write({{Space::kMeta, "start", "row"}}, Logging::kLogged));
    journal_->Resume(revision);
    store_.emplace(&engine_, Lease(), &*trees_);
    store_->JournalTreesIn(&*journal_);
  }
  void Kill() {
    engine_.Crash(engine_.unsynced_batches());
    Start();
  }

  StoreResult Do(StoreVerb verb) {
    std::vector<StoreResult> results;
    EXPECT_TRUE(store_->Execute(&verb, Tier::kDisk, &results));
    if (store_->staged()) store_->Commit(&results);
    return results.empty() ? StoreResult{.id = 0, .record = std::string()} : results.front();
  }
  void Put(const std::string& bucket, uint64_t token, Durability durability = Durability::kOs) {
    lattice::Record record;
    record.Put({}, {.dot = {{9, 1}, ++counter_}, .timestamp = {1}, .value = "v"}, {});
    if (random_.Chance(1, 4)) record.Delete(record.context());
    Do({.key = EncodeKey({token, bucket, "k"}),
        .durability = durability,
        .action = JoinVerb{EncodeRecord(record)}});
  }
  void PutSome(int count, const std::string& bucket = "large") {
    for (int i = 0; i < count; ++i) Put(bucket, random_.Below(60) * 0x0431'5a3c'9d21'7b11);
  }

  std::vector<ScannedRow> RowsIn(std::vector<TokenSpan> spans) {
    return ScanPage(&engine_, {.action = ScanVerb{.rows_max = 100'000, .spans = std::move(spans)}})
        .rows;
  }
  // Of the partitions that are not known. Returns how many rows it has read.
  size_t BuildAll(int writes_meanwhile = 0) {
    size_t read = 0;
    for (uint32_t partition = 0; partition < kPartitions; ++partition) {
      if (trees_->IsKnown(partition)) continue;
      auto spans = DecodeSpans(Do({.action = BuildVerb{.partition = partition}}).reply);
      if (spans.empty()) spans = {SpanOfPartition(partition, kBits)};
      PutSome(writes_meanwhile, "small");
      const std::vector<ScannedRow> rows = RowsIn(spans);
      PutSome(writes_meanwhile, "small");
      read += rows.size();
      Do({.action =
              BuildVerb{.step = BuildVerb::Step::kFeed, .partition = partition, .rows = rows}});
    }
    return read;
  }
  void CountAll() {
    for (uint32_t partition = 0; partition < kPartitions; ++partition) {
      Do({.action = CensusVerb{CensusBegin{partition}}});
      Do({.action = CensusVerb{CensusFeed{RowsIn({SpanOfPartition(partition, kBits)}), ""}}});
    }
  }
  void SetReplicasOfSmall(uint64_t n) {
    store_->FollowBuckets([former = std::exchange(small_n_, n)](std::string_view bucket) {
      return bucket == "small" ? former : 3;
    });
    Do({.action = BuildVerb{.step = BuildVerb::Step::kListUnknown}});
  }

  void ExpectKnownAndTrue(size_t known) {
    EXPECT_EQ(trees_->known(), known);
    for (uint32_t partition = 0; partition < kPartitions; ++partition) {
      if (!trees_->IsKnown(partition)) continue;
      TreeKeeper scanned(trees_->options());
      std::vector<TreeKeeper::Row> rows;
      for (const ScannedRow& row : RowsIn({})) rows.push_back({row.key, row.digest});
      scanned.Begin(partition, {});
      ASSERT_TRUE(scanned.Feed(partition, rows, {}));
      for (const uint64_t n : {1U, 2U, 3U}) {
        EXPECT_TRUE(std::ranges::equal(trees_->Find(partition, n)->leaves(),
                                       scanned.Find(partition, n)->leaves()));
        if (!trees_->HasSubtree(partition, 0)) continue;
        EXPECT_EQ(trees_->SubtreeOf(partition, n, 0), scanned.SubtreeOf(partition, n, 0));
      }
    }
  }

  Random random_{1};
  uint64_t counter_ = 0;
  uint64_t small_n_ = 3;
  MemoryEngine engine_;
  std::optional<TreeKeeper> trees_;
  std::optional<TreeJournal> journal_;
  std::optional<Store> store_;
};

TEST_F(JournaledTrees, AreRestoredAfterAnyPrefixOfTheLogFromFewRows) {
  for (int life = 0; life < 60 && !HasFailure(); ++life) {
    ASSERT_TRUE(engine_.Sync());
    PutSome(static_cast<int>(random_.Below(80)));
    engine_.Crash(random_.Below(engine_.unsynced_batches() + 1));
    Start();
    ExpectKnownAndTrue(kPartitions);
    EXPECT_TRUE(trees_->HasSubtree(0, 0));
  }
  size_t rows = 0;
  engine_.PeekRange(Space::kMeta, "tree-journal/", "tree-journal0",
                    [&](std::string_view, std::string_view) { return ++rows > 0; });
  EXPECT_LT(rows, 100U);
}

TEST_F(JournaledTrees, AreNotTrustedAfterAnotherWriter) {
  PutSome(10);
  ASSERT_TRUE(engine_.Write({{Space::kData, RowsIn({}).front().key, {}}}, Logging::kLogged));
  Kill();
  ExpectKnownAndTrue(0);
  PutSome(10);
  Kill();
  ExpectKnownAndTrue(0);
}

TEST_F(JournaledTrees, NeverCountAnUnloggedRecord) {
  Put("cache", 1, Durability::kMemory);
  PutSome(100);
  Kill();
  ExpectKnownAndTrue(0);
}

TEST_F(JournaledTrees, AreSavedAgainWhenAFullDiskHasRoom) {
  store_->RefuseNewValues(Error{Code::kIo, "full"});
  Do({.key = "row", .action = PutMetaVerb{.value = "v"}});
  store_->RefuseNewValues(std::nullopt);
  PutSome(10);
  Kill();
  ExpectKnownAndTrue(kPartitions);
}

TEST_F(JournaledTrees, LeaveOutAPartitionWithACorruptRow) {
  Put("large", 1);
  const std::string key = RowsIn({}).front().key;
  ASSERT_TRUE(engine_.Rot(Space::kData, key, 77));
  Do({.key = key, .action = CheckVerb()});
  Put("large", 2);
  Kill();
  ExpectKnownAndTrue(kPartitions - 1);
}

TEST_F(JournaledTrees, StayKnownWhenAnEmptyBucketChanges) {
  for (int bucket = 0; bucket < 100; ++bucket) Put("other" + std::to_string(bucket), 1);
  CountAll();
  SetReplicasOfSmall(2);
  Kill();
  ExpectKnownAndTrue(kPartitions);
}

TEST_F(JournaledTrees, ReadOnlyTheRowsOfABucketThatChanges) {
  PutSome(100);
  CountAll();
  Put("small", 5);
  Put("small", 7);
  SetReplicasOfSmall(2);
  ExpectKnownAndTrue(kPartitions - 1);
  EXPECT_EQ(BuildAll(), 2U);
  Kill();
  ExpectKnownAndTrue(kPartitions);
}

TEST_F(JournaledTrees, MoveRowsUnderWritesAndFurtherChanges) {
  for (int round = 0; round < 20 && !HasFailure(); ++round) {
    if (round % 2 == 0) CountAll();
    for (int change = 0; change <= round % 3; ++change) {
      SetReplicasOfSmall(1 + random_.Below(3));
      PutSome(2, "small");
      PutSome(2);
    }
    BuildAll(/*writes_meanwhile=*/2);
    ExpectKnownAndTrue(kPartitions);
    Kill();
  }
}

TEST_F(JournaledTrees, BeyondTheNamesThatTheCensusKeepsOnlyCrowdedPartitionsAreRead) {
  CountAll();
  for (int bucket = 0; bucket < 4000; ++bucket)
    Put(std::string(200, 'b') + std::to_string(bucket), 1);
  SetReplicasOfSmall(2);
  EXPECT_EQ(trees_->known(), kPartitions - 1);
  EXPECT_FALSE(trees_->IsKnown(0));
}

TEST_F(JournaledTrees, AScanSkipsTheRowsOfUnwantedTrees) {
  PutSome(100);
  CountAll();
  SetReplicasOfSmall(2);
  const StoreVerb scan{.key = FirstKeyOf(0),
                       .action = ScanVerb{.end = FirstKeyAfter(SpanOfPartition(0, kBits).last),
                                          .unwanted_trees = {3}}};
  EXPECT_EQ(Do(scan).rows.size(), 0U);
  Put("small", 5);
  EXPECT_EQ(Do(scan).rows.size(), 1U);
}

}  // namespace
}  // namespace eddy::storage
