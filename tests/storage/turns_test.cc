// What waits for what, as nobody but the test drives it: order per key, bounds, refusals.
#include "storage/turns.h"

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/random.h"
#include "base/text/words.h"
#include "model/types/chunks/chunked_fields.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/voted.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"

namespace eddy::storage {
namespace {

// One whose flushes are behind when the test says so.
class StallingEngine final : public Engine {
 public:
  Result<Presence> Get(Space space, std::string_view key, Tier tier, std::string* value) override {
    return memory.Get(space, key, tier, value);
  }
  Status Write(const WriteBatch& batch, Logging logging) override {
    return memory.Write(batch, logging);
  }
  Status Sync() override { return memory.Sync(); }
  Status Flush() override { return memory.Flush(); }
  Status Scan(Space space, std::string_view from, std::string_view to,
              const Visitor& visit) override {
    return memory.Scan(space, from, to, visit);
  }
  EngineEstimate Estimate() override { return memory.Estimate(); }
  uint64_t Revision() override { return memory.Revision(); }
  EngineHealth Health() override { return {.stalled = stalled}; }

  MemoryEngine memory;
  bool stalled = false;
};

std::string Key(std::string_view name) {
  return EncodeKey({.token = Hash64(name), .bucket = "b", .key = name});
}

class TurnsTest : public testing::Test {
 protected:
  void Open(const TurnLimits& limits = {}) {
    turns_.emplace(&engine_, std::make_unique<Store>(&engine_, Lease{}), limits);
  }
  StoreVerb Put(uint64_t id, std::string_view key, std::string value,
                Durability durability = Durability::kSync) {
    PutVerb put;
    put.sibling = {.dot = {.actor = {1, 1}, .counter = ++counter_}, .value = std::move(value)};
    return {.id = id, .key = Key(key), .durability = durability, .action = std::move(put)};
  }
  StoreVerb ReplicaWrite(uint64_t id, std::string_view key, size_t bytes) {
    StoreVerb verb = Put(id, key, std::string(bytes, 'v'));
    verb.is_replica_write = true;
    return verb;
  }
  static StoreVerb Read(uint64_t id, std::string_view key) {
    return {.id = id, .key = Key(key), .action = ReadVerb{}};
  }
  void Execute(std::vector<StoreVerb> verbs) { turns_->Execute(&verbs, &results_); }
  std::optional<SyncRequest> Commit() { return turns_->Commit(&results_); }
  void CommitAndSync() {
    const auto sync = Commit();
    ASSERT_TRUE(sync.has_value());
    turns_->Synced(sync->commit, engine_.Sync(), &results_);
  }
  void ReadAll() {
    for (auto reads = turns_->TakeReads(); !reads.empty(); reads = turns_->TakeReads()) {
      for (DiskRead& read : reads) {
        read.Run(&engine_);
        turns_->Arrived(std::move(read), &results_);
      }
    }
  }
  void StoreOnDisk(std::string_view key, std::string value) {
    Execute({Put(900, key, std::move(value))});
    CommitAndSync();
    results_.clear();
    engine_.memory.Evict(Space::kData, Key(key));
  }
  StoreResult Next() {
    CHECK(!results_.empty());
    StoreResult result = std::move(results_.front());
    results_.erase(results_.begin());
    return result;
  }
  static std::string ValueOf(const StoreResult& result) {
    const auto record = DecodeRecord(result.record.value());
    return record->siblings().empty() ? "" : record->siblings().back().value;
  }
  // Of those refused with this code.
  std::vector<uint64_t> Refused(Code code) const {
    std::vector<uint64_t> refused;
    for (const StoreResult& result : results_) {
      if (!result.record && result.record.error().code == code) refused.push_back(result.id);
    }
    return refused;
  }

  StallingEngine engine_;
  uint64_t counter_ = 0;
  std::vector<StoreResult> results_;
  std::optional<Turns> turns_;
};

// A record with one value, or its tombstone.
StoreVerb BatchJoin(uint64_t id, std::string_view key, uint64_t counter, bool deletes = false) {
  lattice::Record record;
  record.Put({}, {.dot = {{9, 9}, counter}, .value = std::to_string(counter)}, {});
  if (deletes) record.Delete(lattice::CausalContext(record.context()));
  return {.id = id, .key = Key(key), .action = JoinVerb{EncodeRecord(record)}};
}

TEST_F(TurnsTest, AFullDiskRefusesTheWholeBatch) {
  Open();
  Execute({BatchJoin(1, "from", 1)});
  CommitAndSync();
  results_.clear();
  turns_->RefuseForRoom(Error{Code::kUnavailable, "no room"});
  std::vector<StoreVerb> move = {BatchJoin(2, "from", 1, true), BatchJoin(2, "to", 2)};
  move[0].continues_batch = true;
  Execute(move);
  EXPECT_EQ(Refused(Code::kUnavailable), std::vector<uint64_t>{2});
  EXPECT_EQ(DecodeRecord(turns_->Peek(Key("from"), Tier::kDisk))->siblings().size(), 1u);
  EXPECT_TRUE(turns_->idle());

  for (StoreVerb& verb : move) verb.uses_reserve = true;
  Execute(move);
  EXPECT_TRUE(DecodeRecord(turns_->Peek(Key("from"), Tier::kDisk))->IsTombstone());
  EXPECT_EQ(DecodeRecord(turns_->Peek(Key("to"), Tier::kDisk))->siblings().size(), 1u);
}

TEST_F(TurnsTest, ABatchWhosePatchesGrowWhileItWaitsReleasesWhatItWasCharged) {
  Open();
  const auto [bucket, name] = NameOfLog("redis:1");
  const std::string log = EncodeKey({.token = 1, .bucket = bucket, .key = name});
  ASSERT_TRUE(IsLogKey(log));
  StoreVerb put = Put(1, "log", std::string(1000, 'v'));
  put.key = log;
  Execute({put});
  StoreOnDisk("a", "old");
  const std::string row = turns_->Peek(log, Tier::kDisk);
  engine_.memory.Evict(Space::kData, log);

  // The log's row arrives first and replaces the patches. Then the batch waits for the other row.
  const JoinVerb join{PatchToPart(row, RecordDigest(row), row)};
  std::vector<StoreVerb> vote = {{.id = 2, .key = Key("a"), .action = join},
                                 {.id = 2, .key = log, .action = join}};
  vote[0].continues_batch = true;
  const uint64_t reads = turns_->counters().disk_reads;
  Execute(vote);
  EXPECT_EQ(turns_->bytes_waiting(), 2 * join.record.size());
  ReadAll();
  EXPECT_EQ(turns_->counters().disk_reads, reads + 2);
  CommitAndSync();
  EXPECT_EQ(turns_->bytes_waiting(), 0U);
  EXPECT_TRUE(turns_->idle());
}

TEST_F(TurnsTest, AVoteRepeatsALargeRowWithoutReadingItUntilTheRowChanges) {
  Open();
  const auto [bucket, name] = NameOfLog("redis:1");
  const std::string log = EncodeKey({.token = 1, .bucket = bucket, .key = name});
  const auto write_row = [&](uint64_t id, size_t bytes) {
    StoreVerb put = Put(id, "log", std::string(bytes, 'v'));
    put.key = log;
    Execute({put});
    ReadAll();
    CommitAndSync();
  };
  write_row(1, 300'000);
  const std::string row = turns_->Peek(log, Tier::kDisk);
  const JoinVerb join{PatchToPart(row, RecordDigest(row), row)};
  const auto vote_on = [&](uint64_t id, std::string_view key) {
    std::vector<StoreVerb> vote = {{.id = id, .key = Key(key), .action = join},
                                   {.id = id, .key = log, .action = join}};
    vote[0].continues_batch = true;
    Execute(vote);
    ReadAll();
    Commit();
    return turns_->Peek(Key(key), Tier::kDisk);
  };
  engine_.memory.Evict(Space::kData, log);
  const uint64_t reads = turns_->counters().disk_reads;
  EXPECT_TRUE(vote_on(2, "a") == row);
  EXPECT_EQ(turns_->counters().disk_reads, reads);
  EXPECT_TRUE(turns_->Peek(log, Tier::kDisk) == row);
  write_row(3, 10);
  EXPECT_TRUE(vote_on(4, "b").empty());
}

// Batches and single verbs share keys, whose rows are evicted and come back in any order.
TEST_F(TurnsTest, BatchesKeepTheOrderOfEachKeyAndCommitTogether) {
  const std::array<std::string_view, 4> names = {"a", "b", "c", "d"};
  for (uint64_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Open();
    results_.clear();
    std::map<uint64_t, std::vector<size_t>> keys_of;
    std::vector<DiskRead> reads;
    std::array<uint64_t, 4> last{};
    size_t ended = 0;
    for (uint64_t id = 1; id <= 30 || !turns_->idle(); ++id) {
      ASSERT_LT(id, 1000u) << "deadlock";
      std::vector<StoreVerb> verbs;
      for (size_t key = 0; key < names.size() && id <= 30; ++key) {
        if (random.Chance(1, 2)) engine_.memory.Evict(Space::kData, Key(names[key]));
        if (random.Chance(1, 2)) continue;
        if (!verbs.empty()) verbs.back().continues_batch = true;
        verbs.push_back(BatchJoin(id, names[key], ++counter_, true));
        keys_of[id].push_back(key);
      }
      Execute(std::move(verbs));
      for (DiskRead& read : turns_->TakeReads()) reads.push_back(std::move(read));
      while (!reads.empty() && random.Chance(2, 3)) {
        std::swap(reads[random.Below(reads.size())], reads.back());
        reads.back().Run(&engine_);
        turns_->Arrived(std::move(reads.back()), &results_);
        reads.pop_back();
      }
      if (const auto sync = Commit()) turns_->Synced(sync->commit, engine_.Sync(), &results_);
      for (; !results_.empty(); ++ended) {
        const uint64_t batch = results_.front().id;
        for (const size_t key : keys_of.at(batch)) {
          ASSERT_FALSE(results_.empty()) << "a part of the batch is missing from the commit";
          ASSERT_EQ(Next().id, batch);
          ASSERT_LT(std::exchange(last[key], batch), batch);
        }
      }
    }
    EXPECT_EQ(ended, keys_of.size());
    EXPECT_EQ(turns_->bytes_waiting(), 0u);
  }
}

TEST_F(TurnsTest, ClientsDoNotWaitBehindTheBackground) {
  constexpr uint64_t kRows = 1'000;
  Open();
  std::vector<StoreVerb> verbs;
  for (uint64_t id = 1; id <= kRows; ++id) {
    verbs.push_back(Put(id, "k" + std::to_string(id), "v"));
    verbs.back().background = true;
  }
  verbs.push_back(Put(kRows + 1, "k1", "client"));
  Execute(std::move(verbs));
  EXPECT_EQ(Next().id, kRows + 1) << "at once";
  size_t turns = 0;
  for (; turns_->has_background(); ++turns) {
    EXPECT_FALSE(turns_->idle());
    turns_->ExecuteBackground(&results_);
  }
  EXPECT_GT(turns, 10u) << "a little each turn, while there are clients";
  ASSERT_EQ(results_.size(), kRows);
  for (uint64_t id = 1; id <= kRows; ++id) EXPECT_EQ(Next().id, id);
  CommitAndSync();
  EXPECT_TRUE(turns_->idle());
}

TEST_F(TurnsTest, WantNoSyncForWritesThatWantNone) {
  Open();
  Execute({Put(1, "k", "v", Durability::kOs)});
  EXPECT_FALSE(Commit().has_value());
  ASSERT_EQ(results_.size(), 2u);
  EXPECT_EQ(results_[1].stage, Stage::kDurable);
}

TEST_F(TurnsTest, KeepTheOrderOfVerbsOnAKeyThatIsBeingRead) {
  Open();
  StoreOnDisk("k", "old");
  Execute({Put(1, "k", "one")});
  Execute({Put(2, "k", "two"), Read(3, "other"), Put(4, "k", "three")});
  EXPECT_EQ(Next().id, 3u);
  EXPECT_TRUE(results_.empty());
  ReadAll();
  for (const auto& [id, value] :
       {std::pair(1, "one"), std::pair(2, "two"), std::pair(4, "three")}) {
    const StoreResult result = Next();
    EXPECT_EQ(result.id, id);
    EXPECT_EQ(ValueOf(result), value);
  }
  EXPECT_EQ(turns_->counters().disk_reads, 1u);
}

TEST_F(TurnsTest, ManyDeletesReadASampleOfTheirRowsAndThenWhatIsStillMissing) {
  Open();
  lattice::CausalContext all;
  all.Add({{1, 1}, 0, 1000});
  lattice::Record tombstone;
  tombstone.Delete(all);
  std::vector<StoreVerb> batch;
  for (int number = 0; number < 200; ++number) {
    StoreOnDisk(std::to_string(number), "v");
    batch.push_back({.id = 1,
                     .key = Key(std::to_string(number)),
                     .action = JoinVerb{EncodeRecord(tombstone)},
                     .continues_batch = number < 199});
  }
  Execute(std::move(batch));
  EXPECT_LT(turns_->counters().disk_reads, 50U);
  ReadAll();
  CommitAndSync();
  EXPECT_EQ(turns_->counters().disk_reads, 200U) << "this engine has no blocks";
  EXPECT_EQ(turns_->Peek(Key("100"), Tier::kDisk), EncodeRecord(tombstone));
}

TEST_F(TurnsTest, GlanceAtWhatIsAtHandAndWaitForNothing) {
  Open();
  StoreOnDisk("cold", "v");
  StoreOnDisk("written", "old");
  Execute({Put(1, "warm", "v")});
  const std::string warm = *Next().record;
  CommitAndSync();
  results_.clear();
  Execute({Put(2, "written", "new")});
  // Its row comes into memory while the write waits for it still.
  std::vector<DiskRead> reads = turns_->TakeReads();
  reads.at(0).Run(&engine_);
  const std::array keys = {Key("warm"), Key("absent"), Key("cold"), Key("written")};
  const std::vector<std::string_view> words(keys.begin(), keys.end());
  Execute({{.id = 3, .action = GlanceVerb{.keys = PackWords(words), .records = true}}});
  const StoreResult glance = Next();
  EXPECT_EQ(glance.hashes, (std::vector<Digest>{RecordDigest(warm), RecordDigest(""), {}, {}}));
  EXPECT_EQ(glance.rows.at(0).record, warm);
  EXPECT_TRUE(turns_->TakeReads().empty());
}

TEST_F(TurnsTest, GlanceAfterTheSyncIfManyOfItsKeysWaitForIt) {
  Open();
  Execute({Put(1, "hot", "v")});
  const std::string hot = *Next().record;
  const auto sync = Commit();
  const auto glance = [&](uint64_t id, size_t others) {
    std::vector<std::string> keys(others, Key("absent"));
    keys.push_back(Key("hot"));
    const std::vector<std::string_view> words(keys.begin(), keys.end());
    Execute({{.id = id, .action = GlanceVerb{.keys = PackWords(words)}}});
  };
  glance(2, 1);
  glance(3, 100);
  const StoreResult at_once = Next();
  EXPECT_EQ(at_once.id, 3u);
  EXPECT_EQ(at_once.hashes.back(), Digest());
  turns_->Synced(sync->commit, engine_.Sync(), &results_);
  EXPECT_EQ(Next().id, 1u);
  EXPECT_EQ(Next().hashes, (std::vector<Digest>{RecordDigest(""), RecordDigest(hot)}));
  EXPECT_TRUE(turns_->idle());
}

TEST_F(TurnsTest, RefuseVerbsBeyondTheReadsThatMayWait) {
  Open({.reads_waiting_max = 2});
  StoreOnDisk("k", "v");
  Execute({Read(1, "k"), Read(2, "k"), Read(3, "k")});
  EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{3});
  results_.clear();
  ReadAll();
  EXPECT_EQ(Next().id, 1u);
  EXPECT_EQ(Next().id, 2u);
  EXPECT_TRUE(turns_->idle());
}

TEST_F(TurnsTest, RefuseWritesBeyondThoseThatMayWaitForTheDisk) {
  Open({.writes_waiting_max = 2});
  Execute({Put(1, "a", "v"), Put(2, "b", "v"), Put(3, "c", "v"), Read(4, "d")});
  EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{3});
}

TEST_F(TurnsTest, CountAPatchAsTheRecordThatItBecomes) {
  Open({.bytes_waiting_max = 10'000});
  Execute({Put(1, "a", std::string(20'000, 'v'))});
  const std::string record = *Next().record;
  CommitAndSync();
  PatchWriter patch(record);
  patch.Add({}, record);
  engine_.stalled = true;
  Execute({{.id = 2, .key = Key("a"), .action = JoinVerb{std::move(patch).Finish({})}},
           ReplicaWrite(3, "b", 1)});
  EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{3});
}

TEST_F(TurnsTest, TakeOwnWritesAndReadsWhenReplicaWritesHaveFilledTheQueueOfAStalledEngine) {
  Open({.bytes_waiting_max = 10'000});
  for (const char* key : {"cold", "colder", "coldest"}) StoreOnDisk(key, "v");
  engine_.stalled = true;
  StoreVerb first_of_batch = ReplicaWrite(4, "d", 1);
  first_of_batch.continues_batch = true;
  Execute({ReplicaWrite(1, "a", 50'000), ReplicaWrite(2, "b", 1), ReplicaWrite(3, "coldest", 1),
           first_of_batch, ReplicaWrite(4, "e", 1), Put(5, "f", std::string(20'000, 'v')),
           Put(6, "g", "v"), Put(7, "cold", "v"), Read(8, "colder")});
  ReadAll();
  EXPECT_EQ(Refused(Code::kBusy), (std::vector<uint64_t>{2, 3, 4}));
  EXPECT_EQ(ValueOf(results_.back()), "v");
  results_.clear();
  engine_.stalled = false;
  CommitAndSync();
  EXPECT_EQ(std::ranges::count(results_, Stage::kDurable, &StoreResult::stage), 4);
  EXPECT_EQ(turns_->bytes_waiting(), 0u);
}

TEST_F(TurnsTest, BoundOwnWritesBesidesTheLargestUntilTheEngineTakesThem) {
  Open({.bytes_waiting_max = 1'000, .own_bytes_max = 10'000});
  for (const uint64_t first : {10u, 20u}) {
    engine_.stalled = true;
    uint64_t id = first;
    for (const size_t bytes : {6'000u, 50'000u, 6'000u, 1u}) {
      Execute({Put(id, std::to_string(id), std::string(bytes, 'v'))});
      ++id;
    }
    EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{first + 3});
    engine_.stalled = false;
    CommitAndSync();
    results_.clear();
  }
}

TEST_F(TurnsTest, WriteALargeTurnInPartsAndRefuseNothing) {
  Open({.bytes_waiting_max = 10'000});
  std::vector<StoreVerb> puts;
  for (uint64_t id = 1; id <= 9; ++id) {
    puts.push_back(Put(id, std::to_string(id), std::string(4'000, 'v')));
  }
  Execute(std::move(puts));
  EXPECT_LE(turns_->bytes_waiting(), 12'000u);
  const auto sync = Commit();
  ASSERT_TRUE(sync.has_value());
  EXPECT_TRUE(sync->awaited);
  EXPECT_EQ(turns_->counters().commits, 3u);
  EXPECT_EQ(std::ranges::count(results_, Stage::kDurable, &StoreResult::stage), 0);
  turns_->Synced(sync->commit, engine_.Sync(), &results_);
  EXPECT_TRUE(Refused(Code::kBusy).empty());
  EXPECT_EQ(std::ranges::count(results_, Stage::kDurable, &StoreResult::stage), 9);
}

TEST_F(TurnsTest, HaveRoomForOthersBesideOneLargeWriteThatWaitsForItsRow) {
  Open({.own_bytes_max = 10'000});
  for (int round = 0; round < 2; ++round) {
    const auto key = [&](std::string name) { return name + std::to_string(round); };
    for (const char* name : {"a", "b", "c", "d"}) StoreOnDisk(key(name), "v");
    Execute({Put(1, key("a"), std::string(50'000, 'v')), Put(2, key("b"), "v"),
             Put(3, key("c"), std::string(10'000, 'v')), Put(4, key("d"), "v")});
    EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{4});
    ReadAll();
  }
}

TEST_F(TurnsTest, LetOwnWritesWaitForTheirRowsBehindReplicaWritesThatFillTheQueue) {
  Open({.bytes_waiting_max = 10'000, .own_bytes_max = 10'000});
  for (const char* key : {"a", "b", "c"}) StoreOnDisk(key, "v");
  Execute({ReplicaWrite(1, "a", 50'000), ReplicaWrite(2, "b", 10'000), ReplicaWrite(3, "c", 1),
           Put(4, "c", "v"), Put(5, "a", "v")});
  ReadAll();
  EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{3});
}

TEST_F(TurnsTest, RefuseScansBeyondThoseThatMayBeUnderWay) {
  Open({.scans_waiting_max = 1});
  StoreOnDisk("k", "v");
  Execute({{.id = 1, .key = "", .action = ScanVerb{}}, {.id = 2, .key = "", .action = ScanVerb{}}});
  EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{2});
  results_.clear();
  ReadAll();
  EXPECT_EQ(Next().rows.size(), 1u);
  EXPECT_TRUE(turns_->idle());
}

TEST_F(TurnsTest, KeepRoomForBackgroundScansBesideListings) {
  Open({.scans_waiting_max = 1});
  StoreOnDisk("k", "v");
  const ScanVerb listing{.end = {}, .bucket = "b"};
  Execute({{.id = 1, .key = "", .action = listing},
           {.id = 2, .key = "", .action = listing},
           {.id = 3, .key = "", .action = ScanVerb{}}});
  EXPECT_EQ(Refused(Code::kBusy), std::vector<uint64_t>{2});
}

TEST_F(TurnsTest, HoldWritesBackWhileTheEngineStalls) {
  Open();
  engine_.stalled = true;
  Execute({Put(1, "k", "v", Durability::kOs)});
  Commit();
  ASSERT_EQ(results_.size(), 1u);
  EXPECT_EQ(results_[0].stage, Stage::kApplied);
  EXPECT_FALSE(turns_->idle());
  engine_.stalled = false;
  Commit();
  ASSERT_EQ(results_.size(), 2u);
  EXPECT_EQ(results_[1].stage, Stage::kDurable);
}

TEST_F(TurnsTest, WithoutRoomRefusePutsAndGoOnWithTheRest) {
  Open();
  Execute({Put(1, "k", "v")});
  CommitAndSync();
  results_.clear();
  const Error full{Code::kUnavailable, "no room"};
  turns_->RefuseForRoom(full);
  Execute({Put(2, "k", "w"), Read(3, "k")});
  EXPECT_EQ(Next().record.error(), full);
  EXPECT_EQ(ValueOf(Next()), "v");
  Execute({{.id = 4, .key = Key("k"), .action = DeleteVerb{}}});
  EXPECT_TRUE(Next().record.has_value());
  EXPECT_EQ(turns_->counters().refused_no_room, 1u);
  turns_->RefuseForRoom(std::nullopt);
  Execute({Put(5, "k", "x")});
  EXPECT_EQ(ValueOf(Next()), "x");
}

TEST_F(TurnsTest, WithoutRoomRefuseOnlyJoinsThatBringNewValues) {
  lattice::Record two;
  two.Put({}, {.dot = {{2, 2}, 1}, .value = "a"}, {});
  const lattice::CausalContext first = two.context();
  two.Put({}, {.dot = {{2, 2}, 2}, .value = "b"}, {});
  lattice::Record one = two;
  one.Delete(first);
  lattice::Record none = two;
  none.Delete(two.context());
  lattice::Record more = one;
  more.Put({}, {.dot = {{2, 2}, 3}, .value = "c"}, {});
  const auto voted = [](uint64_t number, const lattice::Record& record, std::string_view held) {
    const lattice::Round round{.number = number, .proposer = {{2, 2}, 1}};
    return EncodeVoted({.accepted = {round, 1},
                        .promised = round,
                        .record = EncodeRecord(record),
                        .holder = held.empty() ? "" : "transaction",
                        .held = held});
  };
  const auto takes = [&](std::string_view key, std::string record) {
    results_.clear();
    Execute({{.id = 1, .key = Key(key), .action = JoinVerb{std::move(record)}}});
    ReadAll();
    if (const auto sync = Commit()) turns_->Synced(sync->commit, engine_.Sync(), &results_);
    return Next().record.has_value();
  };
  Open();
  ASSERT_TRUE(takes("plain", EncodeRecord(two)));
  ASSERT_TRUE(takes("voted", voted(10, two, "")));
  ASSERT_TRUE(takes("locked", voted(10, two, EncodeRecord(more))));

  turns_->RefuseForRoom(Error{Code::kUnavailable, "no room"});
  EXPECT_FALSE(takes("absent", EncodeRecord(one)));
  EXPECT_FALSE(takes("plain", EncodeRecord(more)));
  EXPECT_FALSE(takes("voted", voted(20, more, "")));
  EXPECT_FALSE(takes("voted", voted(20, two, EncodeRecord(more))));
  EXPECT_EQ(turns_->counters().refused_no_room, 4u);
  EXPECT_TRUE(takes("absent", EncodeRecord(none))) << "a delete";
  EXPECT_TRUE(takes("plain", EncodeRecord(one))) << "a removal";
  lattice::Record indexed = one;
  indexed.Put({}, {.dot = {{3, 3}, 1}, .value = "index", .field = std::string(types::kBookField)},
              {});
  EXPECT_TRUE(takes("plain", EncodeRecord(indexed))) << "the name of a chunk index";
  EXPECT_TRUE(takes("voted", voted(20, two, ""))) << "a new round";
  EXPECT_TRUE(takes("voted", voted(30, one, ""))) << "a removal";
  EXPECT_TRUE(takes("locked", voted(20, more, ""))) << "the end of a transaction";

  turns_->RefuseForRoom(std::nullopt);
  EXPECT_TRUE(takes("plain", EncodeRecord(more)));
}

// Also what was committed while the failing sync ran: the kernel may have dropped its pages, too.
TEST_F(TurnsTest, AfterAFailedSyncTakeNoWriteUntilOneSucceeds) {
  Open();
  Execute({Put(1, "a", "v")});
  const auto sync = Commit();
  ASSERT_TRUE(sync.has_value());
  Execute({Put(2, "b", "v")});
  Commit();
  results_.clear();
  const Status failed = Fail(Code::kIo, "bad sector");
  turns_->Synced(sync->commit, failed, &results_);
  EXPECT_EQ(Refused(Code::kIo), (std::vector<uint64_t>{1, 2}));
  results_.clear();
  Execute({Put(3, "c", "v"), Read(4, "absent")});
  EXPECT_EQ(Refused(Code::kIo), std::vector<uint64_t>{3});
  EXPECT_FALSE(Commit().has_value()) << "whoever syncs tries again by himself";
  results_.clear();
  turns_->Synced(sync->commit, {}, &results_);
  Execute({Put(5, "c", "v")});
  EXPECT_EQ(ValueOf(Next()), "v");
  CommitAndSync();
  EXPECT_TRUE(turns_->idle());
}

}  // namespace
}  // namespace eddy::storage
