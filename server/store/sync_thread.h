// Group commit, pipelined: while one sync of the write-ahead log runs, the loop thread applies the
// next commits, and the next sync covers all of them. One sync at a time, and none while nothing
// waits. A sync costs a processor and the disk the same however many writes it covers, so the next
// one does not always begin at once:
//
//   - not before the loop has taken what the last one brought, and committed what came meanwhile;
//   - those who were answered mostly come back with their next write, and are waited for, for as
//     long as a sync takes, or a millisecond where they are many: half of them would else each time
//     wait for the sync of the other half;
//   - what no client waits for is synced along with what one does, if that comes soon.
//
// A sync that fails is tried again until it succeeds, which then counts for all that came before.
//
// A single client never waits for others. A fixed delay, like PostgreSQL's commit_delay, would have
// to be tuned for each disk. Clients that write on a schedule can wait up to one extra sync time.
//
// A read of a key waits for the sync of its last write (storage/store.h). Otherwise R replicas
// could return a write that they have only in memory, and after a power loss the next read could
// miss it. With durability os or memory, reads never wait.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include "base/status.h"
#include "base/time.h"
#include "storage/engine.h"
#include "storage/turns.h"

namespace eddy::server {

using storage::SyncRequest;

// Whether to wait once more for what may not come. After the first time in vain one chance to wait
// is let pass, then 3, 7, 15, and 31 from there on; none any more once it has come.
class Hope {
 public:
  // Whether to take this chance. If so, Ended says how it went.
  bool Take();
  void Ended(bool came);

 private:
  static constexpr int kPassedMax = 31;
  int passed_ = 0;  // after the last time in vain
  int to_pass_ = 0;
};

class SyncThread {
 public:
  // Called on the sync thread, once a sync: it began after commit `commit`, and took so long. Of
  // those that fail one after the other only the first is told.
  using Done = std::function<void(uint64_t commit, Status status, Duration took)>;

  struct Options {
    // How long at the most what no client waits for waits for a sync that one does; not at all
    // where there has been none for ten times that.
    Duration company_max = std::chrono::milliseconds(20);
    // How long those who were answered are waited for where many are, however quick a sync is.
    Duration crowd_return = std::chrono::milliseconds(1);
    // Between a sync that failed and the next try.
    Duration retry_after = std::chrono::seconds(1);
  };

  SyncThread(storage::Engine* engine, Done done) : SyncThread(engine, std::move(done), Options()) {}
  SyncThread(storage::Engine* engine, Done done, Options options);
  // Ends after the sync under way; what was requested beyond it is not done.
  ~SyncThread();

  // Any thread. Each sync wants to be told as `taken` before the next one begins.
  void Request(const SyncRequest& request);
  // When the sync under way began; nullopt: there is none. Any thread.
  std::optional<MonotonicTime> under_way_since() const;

 private:
  using Clock = std::chrono::steady_clock;

  void Run();
  // Returns when a sync is due, or the thread is to stop.
  void WaitUntilDue(std::unique_lock<std::mutex>* lock);
  // Returns false where the thread is to stop.
  bool WaitToRetry();

  storage::Engine* const engine_;
  const Done done_;
  const Options options_;

  std::atomic<int64_t> began_ns_{0};  // 0: none is under way

  std::mutex mutex_;
  std::condition_variable wake_;
  // Guarded by mutex_.
  SyncRequest last_;
  uint64_t awaited_ = 0;  // the last commit that a client waits for
  size_t returning_ = 0;  // writes that waited when the last sync was taken
  Clock::time_point taken_at_;
  bool stopping_ = false;

  // Of the sync thread alone.
  uint64_t synced_ = 0;
  Clock::duration took_{};
  std::optional<Clock::time_point> awaited_at_;
  Hope returns_;

  std::thread thread_;  // last, so that it starts when all else is there
};

}  // namespace eddy::server
