// That a store's pages lead back to the end of every tick in a bucket's window, and no further.
#include "storage/features/undo/undo_log.h"

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ordered_bucket.h"
#include "storage/features/log/clearings.h"
#include "storage/features/log/log_row.h"
#include "storage/features/undo/rewound_engine.h"
#include "tests/storage/store_fixture.h"

namespace eddy::storage {
namespace {

WallTime UnixSecond(uint64_t second) {
  return WallTime(std::chrono::seconds(static_cast<int64_t>(second)));
}

TEST(HistoryClock, ALeadOfOneTickDoesNotAddUp) {
  HistoryClock history;
  for (uint64_t second = 100; second < 110; ++second)
    history.Advance(UnixSecond(second), second + 1);
  EXPECT_EQ(history.tick(), 110u);
  EXPECT_EQ(history.offset_seconds(), 0u);
}

TEST(HistoryClock, KeepsTickingWhenTheClockIsSetBack) {
  HistoryClock history;
  history.Advance(UnixSecond(1000));
  history.Advance(UnixSecond(100));
  EXPECT_EQ(history.tick(), 1000u);
  history.Advance(UnixSecond(102));
  EXPECT_EQ(history.tick(), 1001u);
}

TEST(HistoryClock, APeersWrongClockShiftsNoTime) {
  HistoryClock history;
  history.Advance(UnixSecond(100), 9000);
  history.Advance(UnixSecond(120));
  EXPECT_EQ(history.TickEndedBy(UnixSecond(90)), 89u);
  EXPECT_EQ(history.TickEndedBy(UnixSecond(120)), history.tick() - 1);
  for (uint64_t second = 90; second <= 120; ++second) {
    EXPECT_TRUE(history.EndOf(history.TickEndedBy(UnixSecond(second))) == UnixSecond(second))
        << second;
  }
}

class UndoLogTest : public StoreTest {
 protected:
  using Records = std::map<std::pair<Space, std::string>, std::string>;
  static constexpr uint64_t kFirstTick = 1'000'000;
  static constexpr uint64_t kWindowTicks = 48 * 3600;

  UndoLogTest() {
    policy_.buckets["b"].point_in_time = true;
    Restart();
    Settle();
    Pass(1);
  }

  UndoLog& undo() { return store_->undo(); }
  void Restart() {
    engine_.Crash();
    store_.emplace(&engine_, Lease{kSelf, counter_, counter_ + 1000, 0}, nullptr, size_t{1} << 20);
    undo().Load(*ReadUndoState(&engine_));
    Pass(0);
    undo().Follow(policy_);
  }
  void Pass(uint64_t seconds) { undo().Advance(UnixSecond(second_ += seconds)); }
  static std::string KeyIn(const std::string& bucket) {
    return EncodeKey({.token = 5, .bucket = bucket, .key = "key"});
  }
  void Set(const std::string& value, const std::string& key = kKey) {
    Execute(1, MakePut(value), Durability::kSync, key);
    Settle();
  }
  void Remove(const std::string& key) {
    Execute(1, RemoveVerb{RecordDigest(store_->Peek(key, Tier::kDisk))}, Durability::kSync, key);
  }
  // As stored; 0: the bucket has no window.
  uint64_t Since(const std::string& bucket = "b") {
    Settle();
    return ReadUndoState(&engine_)->Since(bucket).value_or(0);
  }

  // The first image of each row.
  Records ImagesAfter(uint64_t tick) {
    Records first;
    images_ = 0;
    const auto visit = [&](std::string_view key, std::string_view value) {
      std::string bytes(value);
      const UndoPage page = DecodeUndoPage(key, &bytes).value();
      for (const UndoImage& image : page.images) {
        first.try_emplace({image.space, std::string(image.key)}, image.before);
        ++images_;
      }
      return true;
    };
    EXPECT_TRUE(engine_.Scan(Space::kUndo, FirstUndoKeyAfter(tick), "", visit).has_value());
    return first;
  }
  std::string RecordAt(uint64_t tick, const std::string& key = kKey) {
    return ImagesAfter(tick)
        .try_emplace({Space::kData, key}, store_->Peek(key, Tier::kDisk))
        .first->second;
  }

  UndoPolicy policy_;
  uint64_t second_ = kFirstTick;
  size_t images_ = 0;
};

TEST_F(UndoLogTest, EveryTickReturnsAlsoIfABatchSpansSeveral) {
  const std::vector<std::string> keys = {kKey, KeyOf("other"), KeyOfChunk(kKey, "l12345678")};
  std::map<std::pair<uint64_t, std::string>, std::string> expected;
  Random random(1);
  for (int step = 0; step < 300; ++step) {
    const std::string& key = keys[random.Next() % keys.size()];
    const uint64_t choice = random.Next() % 8;
    if (choice < 3) Execute(1, MakePut(std::to_string(step)), Durability::kSync, key);
    if (choice == 3) Execute(1, DeleteVerb{}, Durability::kSync, key);
    if (choice == 4) Remove(key);
    if (choice == 5) Settle();
    if (choice < 6) continue;
    for (const std::string& each : keys)
      expected[{undo().tick(), each}] = store_->Peek(each, Tier::kDisk);
    if (choice == 6) {
      Pass(1);
    } else {
      undo().Advance(UnixSecond(second_), undo().tick() + 3);
    }
  }
  EXPECT_EQ(Since(), kFirstTick);
  for (const auto& [at, record] : expected) EXPECT_EQ(RecordAt(at.first, at.second), record);
}

TEST_F(UndoLogTest, SavesARowOnceInATickAndNoOtherBucket) {
  Set("one");
  Set("two");
  Set("three", KeyIn("plain"));
  EXPECT_EQ(RecordAt(kFirstTick), "");
  EXPECT_EQ(images_, 1u);
  EXPECT_EQ(Since("plain"), 0u);
}

TEST_F(UndoLogTest, SavesTheRecordAndNotItsOutline) {
  Set(std::string(100'000, 'x'));
  Pass(1);
  Set("small");
  EXPECT_GT(RecordAt(kFirstTick + 1).size(), 100'000u);
}

TEST_F(UndoLogTest, SavesHintsTransactionRecordsAndSettings) {
  const NodeId owner{.high = 7, .low = 7};
  StoreVerb hint{.id = 1, .key = kKey, .action = MakePut("hint"), .hint_owner = owner};
  std::vector<StoreResult> results;
  ASSERT_TRUE(store_->Execute(&hint, Tier::kDisk, &results));
  Set("committed", KeyIn("~transactions"));
  for (const char* text : {"first", "second"}) {
    Execute(1, PutMetaVerb{SettingsRowValue(text)}, Durability::kSync, SettingsRowKey());
    Pass(1);
  }
  Settle();
  const Records images = ImagesAfter(kFirstTick);
  EXPECT_TRUE(images.contains({Space::kHints, EncodeHintKey(owner, kKey)}));
  EXPECT_TRUE(images.contains({Space::kData, KeyIn("~transactions")}));
  EXPECT_EQ(ImagesAfter(kFirstTick + 1).at({Space::kMeta, SettingsRowKey()}),
            SettingsRowValue("first"));
}

TEST_F(UndoLogTest, ARollbackOfAnEarlierVersionHidesEveryRevokedStateAndNoOlderOne) {
  Set("replicated");
  const std::string replicated = store_->Peek(kKey, Tier::kDisk);
  for (const char* value : {"first", "second", "in the tick of the rollback"}) {
    Pass(1);
    Set(value);
  }
  undo().NoteChange({.key = kKey, .before = {}, .replacement = replicated}, replicated);
  Settle();
  WriteBatch pages;
  const auto copy = [&](std::string_view key, std::string_view page) {
    pages.push_back({Space::kUndo, std::string(key), std::string(page)});
    return true;
  };
  ASSERT_TRUE(engine_.Scan(Space::kUndo, "", "", copy).has_value());
  for (uint64_t tick = kFirstTick + 1; tick < undo().tick(); ++tick) {
    auto checkpoint = std::make_unique<MemoryEngine>();
    ASSERT_TRUE(checkpoint->Write(pages, Logging::kLogged).has_value());
    const auto rewound = Rewind(std::move(checkpoint), {.tick = tick, .segment_bytes = 1}).value();
    std::string row;
    ASSERT_TRUE(rewound->Get(Space::kData, kKey, Tier::kDisk, &row).has_value());
    EXPECT_EQ(row.empty(), tick > kFirstTick + 1) << tick;
  }
}

TEST_F(UndoLogTest, SavesARowAgainAfterItsBatchHasFailed) {
  engine_.FailCall(MemoryEngine::Call::kWrite, 1, kBadDisk);
  Set("lost");
  Set("stored");
  EXPECT_NE(RecordAt(kFirstTick + 1), "");
  EXPECT_EQ(RecordAt(kFirstTick), "");
}

TEST_F(UndoLogTest, ARestartWithAnEarlierClockKeepsTheWindow) {
  Set("one");
  const std::string one = store_->Peek(kKey, Tier::kDisk);
  second_ -= 500;
  Restart();
  Set("two");
  EXPECT_EQ(Since(), kFirstTick);
  EXPECT_EQ(RecordAt(kFirstTick), "");
  EXPECT_EQ(RecordAt(kFirstTick + 1), one);
}

TEST_F(UndoLogTest, SwitchingOffKeepsTheWindowUntilTheNextChange) {
  policy_.buckets["b"].point_in_time = false;
  undo().Follow(policy_);
  EXPECT_EQ(Since(), kFirstTick);
  Set("unsaved");
  EXPECT_EQ(Since(), 0u);
  EXPECT_FALSE(undo().active());
}

TEST_F(UndoLogTest, ADroppedDatabaseIsSavedUntilItsHistoryHasExpired) {
  policy_.buckets["b"].closed = true;
  undo().Follow(policy_);
  policy_.buckets["b"] = UndoPolicy::Bucket();
  policy_.SetElsewhere("b", true);
  undo().Follow(policy_);
  Set("later");
  Restart();
  EXPECT_EQ(Since(), kFirstTick);
  EXPECT_EQ(RecordAt(kFirstTick), "");
  Pass(kWindowTicks + 100);
  undo().Expire({}, false);
  EXPECT_EQ(Since(), 0u);
}

TEST_F(UndoLogTest, ADeletedTableKeepsItsNameAndCountsItsRowsAtTheDeletion) {
  const std::string bucket = OrderedBucket{OrderedBucket::Kind::kItems, 1, ""}.Name();
  policy_.buckets[bucket] = {.point_in_time = true, .table = "orders"};
  undo().Follow(policy_);
  Pass(1);
  policy_.buckets.erase(bucket);
  undo().Follow(policy_);
  Settle();
  Restart();
  EXPECT_TRUE(
      undo().NoteChange({Space::kData, KeyIn(bucket), EncodeRecord(PeersRecord(1, "v"))}, ""));
  const UndoUsage::Deletes deletes = undo().state().usage.at(bucket).deletes.at(0);
  EXPECT_EQ(deletes.tick, kFirstTick + 2);
  EXPECT_EQ(deletes.keys, 1u);
  EXPECT_EQ(undo().state().table_names.at(bucket), "orders");
}

TEST_F(UndoLogTest, OnlyTheLatestOfThousandsOfDeletedTablesKeepTheirWindows) {
  const auto bucket = [](uint64_t id) {
    return OrderedBucket{OrderedBucket::Kind::kItems, id, ""}.Name();
  };
  constexpr uint64_t kTables = 4097;
  UndoPolicy with_tables = policy_;
  for (uint64_t id = 1; id <= kTables; ++id) with_tables.buckets[bucket(id)].point_in_time = true;
  undo().Follow(with_tables);
  with_tables.buckets.erase(bucket(7));
  undo().Follow(with_tables);
  Pass(1);
  undo().Follow(policy_);
  for (uint64_t id = 1; id <= kTables; ++id) {
    EXPECT_EQ(undo().state().Since(bucket(id)).has_value(), id != 7) << id;
  }
}

TEST_F(UndoLogTest, TheDeletesOfThousandsOfBucketsFitInOneReply) {
  constexpr size_t kBuckets = 4096;
  const std::string before = EncodeRecord(PeersRecord(1, "v"));
  lattice::Record deleted = PeersRecord(1, "v");
  deleted.Delete(PeersRecord(1, "v").context());
  const std::string after = EncodeRecord(deleted);
  UndoState state;
  state.windows[""].mode = UndoWindow::Mode::kOn;
  DeleteCounts counts;
  for (uint64_t tick = 1; tick <= 12; ++tick) {
    state.clock = HistoryClock(tick, {});
    for (size_t i = 0; i < kBuckets; ++i) {
      ASSERT_TRUE(counts.Note(KeyIn(std::to_string(i)), before, after, UnixSecond(tick), &state));
    }
  }
  ASSERT_EQ(state.usage.size(), kBuckets);
  for (const auto& [bucket, usage] : state.usage) ASSERT_EQ(usage.deletes.size(), 8u) << bucket;
}

TEST_F(UndoLogTest, TheSweepOfAFlushCountsAtTheFlush) {
  Set("one");
  Clearings clearings;
  clearings.Add({.generation = 1});
  const std::string encoded = clearings.Encode(0);
  LogRow row;
  row.ballot = {{4096, {kSelf, 9}}, 3};
  row.clearings = encoded;
  const auto name = NameOfLog("b");
  const std::string key = EncodeKey({.token = 5, .bucket = name.first, .key = name.second});
  EXPECT_TRUE(undo().NoteChange({Space::kData, key, ""}, EncodeLogRow(row)));
  Pass(5);
  Execute(1, DeleteVerb{});
  const UndoUsage::Deletes deletes = undo().state().usage.at("b").deletes.at(0);
  EXPECT_EQ(deletes.tick, kFirstTick + 1);
  EXPECT_EQ(deletes.keys, 1u);
  EXPECT_TRUE(deletes.everything);
}

TEST_F(UndoLogTest, PagesExpireByTheClockAndOnlyIfItIsTrusted) {
  Set("one");
  undo().Advance(UnixSecond(second_), 10 * kFirstTick);
  undo().Expire({}, false);
  Pass(kWindowTicks + 100);
  undo().Expire({}, true);
  EXPECT_EQ(Since(), kFirstTick);
  undo().Expire({}, false);
  EXPECT_EQ(undo().stored_floor(), kFirstTick) << "pages go only after the state says so";
  EXPECT_EQ(Since(), undo().tick() - kWindowTicks - 1);
  ASSERT_TRUE(engine_.DropUndoPages(undo().stored_floor(), true).has_value());
  EXPECT_TRUE(ImagesAfter(0).empty());
}

TEST_F(UndoLogTest, AFullDiskTakesTheOldestPagesAndIsReported) {
  Set("one");
  Pass(400);
  undo().Shorten();
  EXPECT_EQ(Since(), kFirstTick + 100);
  EXPECT_TRUE(undo().IsShortened());
  Pass(kWindowTicks);
  undo().Expire({}, false);
  EXPECT_FALSE(undo().IsShortened());
}

TEST_F(UndoLogTest, ABucketThatLeavesTheRegionLeavesNoImageAndHarmsNoOther) {
  policy_.buckets["stays"].point_in_time = true;
  undo().Follow(policy_);
  Pass(1);
  Set("other", KeyIn("stays"));
  Set("one");
  policy_.SetElsewhere("never here", true);
  undo().Follow(policy_);
  EXPECT_EQ(Since(), kFirstTick);
  policy_.SetElsewhere("b", true);
  undo().Follow(policy_);
  Pass(1);
  ASSERT_TRUE(undo().BeginBackup("id", {}).has_value());
  Remove(kKey);
  EXPECT_EQ(Since(), 0u);
  WriteBatch pages;
  const auto rewrite = [&](std::string_view key, std::string_view page) {
    pages.push_back({Space::kUndo, std::string(key),
                     UndoPageWithout(key, std::string(page), undo().ImagesOfOtherRegions())});
    return true;
  };
  ASSERT_TRUE(engine_.Scan(Space::kUndo, "", "", rewrite).has_value());
  ASSERT_TRUE(engine_.Write(pages, Logging::kLogged).has_value());
  EXPECT_EQ(ImagesAfter(0).size(), 1u);
  EXPECT_EQ(RecordAt(kFirstTick + 1, KeyIn("stays")), "");
  EXPECT_EQ(Since("stays"), kFirstTick + 1);
}

TEST_F(UndoLogTest, ABackupSavesAllBucketsUntilATimeoutARestartOrAPurge) {
  for (int ending = 0; ending < 3; ++ending) {
    ASSERT_TRUE(undo().BeginBackup("id", {}).has_value());
    const uint64_t cut = undo().tick();
    const std::string key = KeyIn("plain" + std::to_string(ending));
    Pass(2);
    Set("later", key);
    EXPECT_EQ(RecordAt(cut, key), "");
    EXPECT_TRUE(undo().CoversBackup("id", cut));
    EXPECT_FALSE(undo().CoversBackup("id", cut - 1));
    if (ending == 0) undo().Expire(MonotonicTime(UndoLog::kBackupTimeMax), false);
    if (ending == 1) Restart();
    if (ending == 2) undo().DropAll();
    EXPECT_FALSE(undo().CoversBackup("id", cut));
  }
}

}  // namespace
}  // namespace eddy::storage
