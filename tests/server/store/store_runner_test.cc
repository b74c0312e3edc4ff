// The store on the loop with its threads: order per key while reads wait, pipelined syncs, and what
// a failing disk does.
#include "server/store/store_runner.h"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/hash.h"
#include "server/store/locked_engine.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/server/loop.h"

namespace eddy::server {
namespace {

using storage::Durability;
using storage::MemoryEngine;
using storage::Stage;
using storage::StoreResult;
using storage::StoreVerb;

// An engine in memory that holds disk reads and syncs back until the test lets them go.
class GatedEngine final : public storage::Engine {
 public:
  explicit GatedEngine(MemoryEngine* engine) : locked_(std::unique_ptr<storage::Engine>(engine)) {}

  Result<storage::Presence> Get(storage::Space space, std::string_view key, storage::Tier tier,
                                std::string* value) override {
    if (tier == storage::Tier::kDisk) {
      Pass(&reads_held_);
      disk_reads += 1;
      if (std::this_thread::get_id() == loop_thread_) disk_reads_of_loop += 1;
    }
    return locked_.Get(space, key, tier, value);
  }
  Status Write(const storage::WriteBatch& batch, storage::Logging logging) override {
    return locked_.Write(batch, logging);
  }
  Status Sync() override {
    Pass(&syncs_held_);
    return locked_.Sync();
  }
  Status Flush() override { return locked_.Flush(); }
  Status Scan(storage::Space space, std::string_view from, std::string_view to,
              const Visitor& visit) override {
    return locked_.Scan(space, from, to, visit);
  }
  storage::EngineEstimate Estimate() override { return locked_.Estimate(); }
  uint64_t Revision() override { return locked_.Revision(); }

  void HoldReads(bool held) { Set(&reads_held_, held); }
  void HoldSyncs(bool held) { Set(&syncs_held_, held); }

  std::atomic<int> disk_reads = 0;
  std::atomic<int> disk_reads_of_loop = 0;

 private:
  void Set(bool* gate, bool held) {
    {
      const std::lock_guard lock(mutex_);
      *gate = held;
    }
    opened_.notify_all();
  }
  void Pass(const bool* held) {
    std::unique_lock lock(mutex_);
    opened_.wait(lock, [held] { return !*held; });
  }

  const std::thread::id loop_thread_ = std::this_thread::get_id();
  LockedEngine locked_;
  std::mutex mutex_;
  std::condition_variable opened_;
  bool reads_held_ = false;
  bool syncs_held_ = false;
};

std::string Key(std::string_view name) {
  return storage::EncodeKey({.token = Hash64(name), .bucket = "b", .key = name});
}

class StoreRunnerTest : public testing::Test {
 protected:
  void Open(StoreRunnerOptions options = {}) {
    runner_ = std::make_unique<StoreRunner>(
        loop_.get(), &engine_, std::make_unique<storage::Store>(&engine_, storage::Lease{}),
        options, [this] {
          runner_->TakeArrived(&results_);
          Commit();
        });
  }
  void TearDown() override {
    engine_.HoldReads(false);
    engine_.HoldSyncs(false);
    runner_->Close();
    loop_.Step();
  }

  StoreVerb Put(uint64_t id, std::string_view key, std::string value,
                Durability durability = Durability::kSync) {
    storage::PutVerb put;
    put.sibling = {.dot = {.actor = {1, 1}, .counter = ++counter_}, .value = std::move(value)};
    return {.id = id, .key = Key(key), .durability = durability, .action = std::move(put)};
  }
  static StoreVerb Read(uint64_t id, std::string_view key) {
    return {.id = id, .key = Key(key), .action = storage::ReadVerb{}};
  }
  void Execute(std::vector<StoreVerb> verbs) { runner_->Execute(&verbs, &results_); }
  void Commit() { runner_->Commit(&results_); }
  // The next result that is there or comes.
  StoreResult Next() {
    CHECK(loop_.Until([this] { return !results_.empty(); }));
    StoreResult result = std::move(results_.front());
    results_.erase(results_.begin());
    return result;
  }
  static std::string ValueOf(const StoreResult& result) {
    const auto record = storage::DecodeRecord(result.record.value());
    return record->siblings().empty() ? "" : record->siblings().back().value;
  }
  // A record that is stored, durable, and not in memory.
  void StoreOnDisk(std::string_view key, std::string value) {
    Execute({Put(900, key, std::move(value))});
    Commit();
    ASSERT_EQ(Next().stage, Stage::kApplied);
    ASSERT_EQ(Next().stage, Stage::kDurable);
    memory_->Evict(storage::Space::kData, Key(key));
  }
  void Settle() {
    for (int i = 0; i < 20; ++i) loop_.Step();
  }

  MemoryEngine* memory_ = new MemoryEngine;  // owned by engine_
  GatedEngine engine_{memory_};
  TestLoop loop_;
  uint64_t counter_ = 0;
  std::vector<StoreResult> results_;
  std::unique_ptr<StoreRunner> runner_;
};

TEST_F(StoreRunnerTest, AppliesAtOnceAndSaysDurableAfterASync) {
  Open();
  engine_.HoldSyncs(true);
  Execute({Put(1, "k", "v")});
  const StoreResult applied = Next();
  EXPECT_EQ(applied.stage, Stage::kApplied);
  EXPECT_EQ(ValueOf(applied), "v");
  Commit();
  Settle();
  EXPECT_TRUE(results_.empty());
  EXPECT_FALSE(runner_->turns().idle());
  engine_.HoldSyncs(false);
  const StoreResult durable = Next();
  EXPECT_EQ(durable.id, 1u);
  EXPECT_EQ(durable.stage, Stage::kDurable);
  EXPECT_EQ(memory_->unsynced_batches(), 0u);
  EXPECT_TRUE(runner_->turns().idle());
}

TEST_F(StoreRunnerTest, OneSyncCoversAllCommitsMadeWhileTheLastOneRan) {
  Open();
  engine_.HoldSyncs(true);
  Execute({Put(1, "a", "v")});
  Commit();
  for (uint64_t id = 2; id <= 50; ++id) {
    Execute({Put(id, "k" + std::to_string(id), "v")});
    Commit();
  }
  results_.clear();
  engine_.HoldSyncs(false);
  std::vector<uint64_t> durable;
  while (durable.size() < 50) {
    const StoreResult result = Next();
    ASSERT_EQ(result.stage, Stage::kDurable);
    ASSERT_TRUE(result.record.has_value());
    durable.push_back(result.id);
  }
  for (uint64_t id = 1; id <= 50; ++id) EXPECT_EQ(durable[id - 1], id);
  // The one under way, and one for all the rest; one more where the first began late.
  EXPECT_LE(runner_->turns().counters().syncs, 3u);
}

TEST_F(StoreRunnerTest, ReadsFromDiskWithoutHoldingUpOtherKeys) {
  Open();
  StoreOnDisk("cold", "deep");
  engine_.HoldReads(true);
  Execute({Read(1, "cold"), Read(2, "absent"), Put(3, "warm", "v")});
  EXPECT_EQ(Next().id, 2u);
  EXPECT_EQ(Next().id, 3u);
  Settle();
  EXPECT_TRUE(results_.empty());
  engine_.HoldReads(false);
  const StoreResult read = Next();
  EXPECT_EQ(read.id, 1u);
  EXPECT_EQ(ValueOf(read), "deep");
  EXPECT_EQ(runner_->turns().counters().disk_reads, 1u);
  EXPECT_EQ(engine_.disk_reads, 1);
  EXPECT_EQ(engine_.disk_reads_of_loop, 0);
}

TEST_F(StoreRunnerTest, ARowThatMemoryDoesNotKeepIsReadOnceForAllThatWaitForIt) {
  Open();
  const std::string large(2'000'000, 'v');
  StoreOnDisk("k", large);
  engine_.HoldReads(true);
  Execute({Read(1, "k"), Read(2, "k"), Put(3, "k", "w"), Read(4, "k")});
  Settle();
  EXPECT_TRUE(results_.empty());
  engine_.HoldReads(false);
  EXPECT_EQ(ValueOf(Next()), large);
  EXPECT_EQ(ValueOf(Next()), large);
  EXPECT_EQ(ValueOf(Next()), "w");
  EXPECT_EQ(Next().id, 3u) << "durable, before anybody is shown it";
  EXPECT_EQ(ValueOf(Next()), "w");
  EXPECT_EQ(engine_.disk_reads, 1);
  EXPECT_EQ(engine_.disk_reads_of_loop, 0);
  EXPECT_TRUE(runner_->turns().idle());
}

TEST_F(StoreRunnerTest, ReadersWaitWhileTheLoopHasNotTakenWhatTheyHaveRead) {
  constexpr int kRows = 20;
  Open({.bytes_read_max = 100'000});
  for (int i = 0; i < kRows; ++i) StoreOnDisk(std::to_string(i), std::string(100'000, 'v'));
  std::vector<StoreVerb> reads;
  for (int i = 0; i < kRows; ++i)
    reads.push_back(Read(static_cast<uint64_t>(i), std::to_string(i)));
  runner_->Execute(&reads, &results_);
  // The loop does not turn, so one row is read, and as many more as there are other readers.
  while (engine_.disk_reads < 1) std::this_thread::yield();
  EXPECT_LE(engine_.disk_reads, 2);
  for (int i = 0; i < kRows; ++i) EXPECT_EQ(ValueOf(Next()).size(), 100'000u);
  EXPECT_LE(engine_.disk_reads, kRows);
  EXPECT_TRUE(runner_->turns().idle());
}

TEST_F(StoreRunnerTest, AFailedReadIsAnErrorAndNotAbsence) {
  Open();
  StoreOnDisk("k", "v");
  // The reader's, after the loop's look into memory.
  memory_->FailCall(MemoryEngine::Call::kGet, 2, Error{Code::kIo, "bad sector"});
  Execute({Read(1, "k")});
  const StoreResult result = Next();
  ASSERT_FALSE(result.record.has_value());
  EXPECT_EQ(result.record.error().code, Code::kIo);
}

TEST_F(StoreRunnerTest, AFailedSyncEndsAllWritingAndNoReading) {
  Open();
  StoreOnDisk("k", "v");
  engine_.HoldSyncs(true);
  memory_->FailCall(MemoryEngine::Call::kSync, 1, Error{Code::kIo, "no space"});
  Execute({Put(1, "a", "v")});
  Commit();
  Execute({Put(2, "b", "v")});
  Commit();
  results_.clear();
  engine_.HoldSyncs(false);
  // Also what was committed while the failing sync ran: the kernel may have dropped its pages too.
  for (uint64_t id = 1; id <= 2; ++id) {
    const StoreResult failed = Next();
    EXPECT_EQ(failed.id, id);
    ASSERT_FALSE(failed.record.has_value());
    EXPECT_EQ(failed.record.error().code, Code::kIo);
  }
  ASSERT_TRUE(runner_->turns().failure().has_value());

  // The disk seems to be well again, but nothing is taken on trust.
  Execute({Put(3, "c", "v")});
  EXPECT_FALSE(Next().record.has_value());
  Commit();
  Execute({Read(4, "k")});
  EXPECT_EQ(ValueOf(Next()), "v");
}

}  // namespace
}  // namespace eddy::server
