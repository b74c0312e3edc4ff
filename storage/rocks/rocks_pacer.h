// Writes go on while RocksDB slows them down. It does so before its compactions fall too far
// behind: whoever writes sleeps, for as long as the batch before takes at the rate that it allows
// now. The store's thread must not sleep; and to hold all writes back until RocksDB is content
// again can take many seconds. So somebody else sleeps for it:
//
//   a batch ──▶ owing ──▶ an empty write, on its own thread, sleeps ──▶ paid ──▶ the next batch
//
// That one then goes through at once. One thread calls.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>

#include <rocksdb/db.h>

namespace eddy::storage {

class RocksPacer {
 public:
  // `db` outlives it, and one thread writes there. When this goes it ends that database's
  // background work: it is to be closed then.
  explicit RocksPacer(rocksdb::DB* db) : db_(db), thread_([this] { Run(); }) {}
  ~RocksPacer();
  RocksPacer(const RocksPacer&) = delete;
  RocksPacer& operator=(const RocksPacer&) = delete;

  // While writes are slowed down: whether the next batch goes through at once. If not, that is
  // being seen to: ask again.
  bool IsPaid();
  // A batch was written.
  void Wrote() { state_ = State::kOwing; }

 private:
  enum class State : uint8_t { kOwing, kPaying, kPaid };

  void Run();

  rocksdb::DB* const db_;
  std::atomic<State> state_{State::kOwing};
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;  // guarded by mutex_

  std::thread thread_;
};

}  // namespace eddy::storage
