// The threads of a node's store: verbs execute on the loop thread, as storage/turns.h orders them;
// what is not in memory is read by a reader, and syncs run on a thread of their own. Nothing here
// blocks the loop on a disk. Loop thread only.
//
//   Execute(verbs) ─▶ results now ──── not in memory ──▶ readers ─┐
//   Commit()       ─▶ results now ──── wants a sync ───▶ syncer ──┤
//   TakeArrived()  ◀─ results later ◀──────── uv_async ◀──────────┘
#pragma once

#include <uv.h>

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/histogram.h"
#include "base/status.h"
#include "base/time.h"
#include "node/health/store_state.h"
#include "server/store/reader_pool.h"
#include "server/store/sync_thread.h"
#include "storage/engine.h"
#include "storage/store.h"
#include "storage/turns.h"

namespace eddy::server {

struct StoreRunnerOptions {
  unsigned reader_threads = 2;
  storage::TurnLimits limits = {};
  // Of what readers have read and the loop has not taken yet. Beyond, they wait; so each of them
  // may exceed it by what it read last.
  size_t bytes_read_max = 32 * 1024 * 1024;
};

class StoreRunner {
 public:
  // Does not own `engine`, which is that of the store. `arrived` is called on the loop thread when
  // TakeArrived has something to do.
  StoreRunner(uv_loop_t* loop, storage::Engine* engine, std::unique_ptr<storage::Store> store,
              const StoreRunnerOptions& options, std::function<void()> arrived);
  // Requires Close, and a turn of the loop after it.
  ~StoreRunner();
  StoreRunner(const StoreRunner&) = delete;
  StoreRunner& operator=(const StoreRunner&) = delete;

  // Once in each iteration of the event loop.
  void BeginTurn() { engine_->RenewPageCacheReads(); }
  // These four as storage::Turns has them.
  void Execute(std::vector<storage::StoreVerb>* verbs, std::vector<storage::StoreResult>* results);
  void ExecuteBackground(std::vector<storage::StoreResult>* results);
  void Commit(std::vector<storage::StoreResult>* results);
  void RefuseForRoom(std::optional<Error> error, bool spares_caches) {
    turns_.RefuseForRoom(std::move(error), spares_caches);
  }
  void FollowBuckets(storage::TreeKeeper::Naming former) {
    turns_.FollowBuckets(std::move(former));
  }
  storage::UndoLog& undo() { return turns_.undo(); }
  void ShrinkCache(size_t bytes) { turns_.ShrinkCache(bytes); }
  std::string Peek(std::string_view key, storage::Tier tier) { return turns_.Peek(key, tier); }
  std::optional<std::string> PeekExactly(std::string_view key, storage::Tier tier) {
    return turns_.PeekExactly(key, tier);
  }
  // What readers and syncs have brought: executes verbs that waited, appends results. Commit ends
  // this turn as any other: the next sync waits for it. Of large rows it takes a few, and is called
  // again for the others.
  void TakeArrived(std::vector<storage::StoreResult>* results);

  // Whether the engine flushes or compacts.
  bool IsCompacting() const;
  bool NearsStall() const { return engine_->NearsStall(); }
  // What waits, and what was done.
  const storage::Turns& turns() const { return turns_; }
  // How long syncs took, in microseconds.
  const Histogram& sync_us() const { return sync_us_; }
  // When the sync under way began; nullopt: there is none. Any thread, until Close.
  std::optional<MonotonicTime> sync_since() const { return syncer_->under_way_since(); }
  node::StoreState StateAt(MonotonicTime now) const;

  // Stops the threads, after the sync and the reads that are under way.
  void Close();

 private:
  struct SyncsDone {
    uint64_t commit = 0;
    Status status;
    std::vector<Duration> took;
  };

  // Hands the readers what has to be read now.
  void BeginReads();
  // On a reader's thread: waits until the loop has taken enough of what was read before.
  void AwaitRoom();
  void Post(storage::DiskRead read);
  // What this turn works on.
  std::vector<storage::DiskRead> TakeRead();

  const StoreRunnerOptions options_;
  storage::Engine* const engine_;
  const std::function<void()> on_arrived_;
  storage::Turns turns_;
  Histogram sync_us_;
  Duration last_sync_{};

  // Heap-allocated, since libuv uses it until its close callback, which frees it.
  uv_async_t* async_;
  std::mutex mutex_;
  SyncsDone syncs_;  // guarded by mutex_, as is what follows
  std::deque<storage::DiskRead> read_;
  size_t read_bytes_ = 0;
  bool closing_ = false;
  std::condition_variable room_;  // in read_
  std::unique_ptr<SyncThread> syncer_;
  std::unique_ptr<ReaderPool> readers_;
};

}  // namespace eddy::server
