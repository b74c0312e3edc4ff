// Which writes share a sync: those of clients that were answered together, and what no client waits
// for along with what one does.
#include "server/store/sync_thread.h"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "storage/memory_engine.h"

namespace eddy::server {
namespace {

constexpr Duration kLong = std::chrono::hours(1);

// A log in memory, and which commits its syncs began after.
class SyncThreadTest : public testing::Test {
 protected:
  void Start(SyncThread::Options options) {
    syncer_.emplace(
        &engine_,
        [this](uint64_t commit, const Status& status, Duration) {
          {
            const std::lock_guard lock(mutex_);
            if (!status) return void(++failed_);
            synced_.push_back(commit);
          }
          wake_.notify_one();
        },
        options);
  }
  // Waits for this many syncs.
  std::vector<uint64_t> Syncs(size_t count) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [&] { return synced_.size() >= count; });
    return synced_;
  }

  storage::MemoryEngine engine_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<uint64_t> synced_;
  int failed_ = 0;
  std::optional<SyncThread> syncer_;  // last, so that it ends first
};

using Commits = std::vector<uint64_t>;
// Enough for a thread that does not wait to sync some of them.
constexpr uint64_t kMany = 100'000;

TEST_F(SyncThreadTest, SyncsTheBackgroundAlongWithWhatAClientWaitsFor) {
  Start({.company_max = kLong});
  syncer_->Request({.commit = 1, .writes = 1, .awaited = true});
  Syncs(1);
  for (uint64_t commit = 2; commit < kMany; ++commit) {
    syncer_->Request({.commit = commit, .writes = commit - 1, .taken = 1});
    std::this_thread::yield();
  }
  syncer_->Request({.commit = kMany, .writes = kMany - 1, .awaited = true, .taken = 1});
  EXPECT_EQ(Syncs(2), (Commits{1, kMany}));
}

TEST_F(SyncThreadTest, SyncsTheBackgroundAtOnceWhereNoClientWaits) {
  Start({.company_max = kLong});
  syncer_->Request({.commit = 1, .writes = 1});
  EXPECT_EQ(Syncs(1), Commits{1});
}

TEST_F(SyncThreadTest, BeginsNoSyncBeforeTheResultOfTheLastOneIsTaken) {
  Start({});
  syncer_->Request({.commit = 1, .writes = 1, .awaited = true});
  Syncs(1);
  for (uint64_t commit = 2; commit <= kMany; ++commit) {
    syncer_->Request({.commit = commit, .writes = commit, .awaited = true});
    std::this_thread::yield();
  }
  syncer_->Request({.commit = kMany, .writes = kMany - 1, .taken = 1});
  EXPECT_EQ(Syncs(2), (Commits{1, kMany}));
}

TEST_F(SyncThreadTest, WaitsForThoseWhoWereAnsweredToComeBack) {
  Start({.crowd_return = kLong});
  syncer_->Request({.commit = 1, .writes = kMany, .awaited = true});
  Syncs(1);
  for (uint64_t write = 1; write <= kMany; ++write) {
    syncer_->Request({.commit = 1 + write, .writes = write, .awaited = true, .taken = 1});
    std::this_thread::yield();
  }
  EXPECT_EQ(Syncs(2), (Commits{1, 1 + kMany}));
}

TEST_F(SyncThreadTest, TriesAgainUntilASyncSucceedsAndTellsOfOneFailure) {
  for (uint64_t call = 1; call <= 3; ++call) {
    engine_.FailCall(storage::MemoryEngine::Call::kSync, call, Error{Code::kIo, "no space"});
  }
  Start({.retry_after = Duration(1)});
  syncer_->Request({.commit = 1, .writes = 1, .awaited = true});
  EXPECT_EQ(Syncs(1), Commits{1});
  EXPECT_EQ(failed_, 1);
  syncer_->Request({.commit = 2, .writes = 1, .awaited = true, .taken = 1});
  EXPECT_EQ(Syncs(2), (Commits{1, 2}));
  EXPECT_EQ(failed_, 1);
}

TEST(Hope, LetsMoreChancesPassEachTimeInVainAndNoneOnceItCame) {
  Hope hope;
  const auto passed = [&] {
    int count = 0;
    while (!hope.Take()) ++count;
    return count;
  };
  EXPECT_EQ(passed(), 0);
  for (const int expected : {1, 3, 7, 15, 31, 31}) {
    hope.Ended(false);
    EXPECT_EQ(passed(), expected);
  }
  hope.Ended(true);
  EXPECT_EQ(passed(), 0);
}

TEST_F(SyncThreadTest, DoesNotWaitForeverForThoseWhoStayAway) {
  Start({});
  syncer_->Request({.commit = 1, .writes = 50, .awaited = true});
  Syncs(1);
  syncer_->Request({.commit = 2, .writes = 1, .awaited = true, .taken = 1});
  EXPECT_EQ(Syncs(2), (Commits{1, 2}));
}

}  // namespace
}  // namespace eddy::server
