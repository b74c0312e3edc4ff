// The expiry timers for which memory has no room (server/api/redis/events/timer_queue.h). They go
// to a file without a name in sorted runs, and return when they are due. Memory holds one buffer,
// and the position of each run. The file is never synced. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"
#include "server/api/redis/events/expiry_timers.h"

namespace eddy::server {

// Where timers are kept.
struct TimerSpace {
  std::string directory;
  size_t memory_bytes = 0;

  TimerSpace Part(size_t divisor) const { return {directory, memory_bytes / divisor}; }
};

struct TimerUsage {
  size_t memory_bytes = 0;
  uint64_t file_bytes = 0;
  uint64_t dropped = 0;  // timers, since the start

  friend TimerUsage operator+(const TimerUsage& a, const TimerUsage& b) {
    return {a.memory_bytes + b.memory_bytes, a.file_bytes + b.file_bytes, a.dropped + b.dropped};
  }
};

class SpilledTimers {
 public:
  // Timers return in this order: by their time, and then by a hash of their place.
  using Rank = std::pair<WallTime, uint64_t>;

  explicit SpilledTimers(TimerSpace space) : space_(std::move(space)) {}
  SpilledTimers(const SpilledTimers&) = delete;
  SpilledTimers& operator=(const SpilledTimers&) = delete;
  ~SpilledTimers() { CloseFile(); }

  // Timers that cannot be written or read again count as dropped.
  void Add(const ExpiryTimers::Expiry& expiry);
  std::optional<ExpiryTimers::Expiry> TakeDue(WallTime now);
  // Of the timer that TakeDue would return.
  std::optional<Rank> PeekDue(WallTime now);
  void Clear();
  bool empty() const { return runs_.empty() && buffer_.empty(); }
  TimerUsage usage() const;

 private:
  // What is unread of a run.
  //
  //   run   = (timer (time(u64) hash(u64) size(u64) of the next timer)?)*
  //   timer = bucket(bytes) key(bytes)
  struct Run {
    int64_t offset = 0;
    int64_t freed_until = 0;
    size_t first_bytes = 0;
    size_t bytes = 0;
    size_t timers = 0;
  };

  void Insert(Rank rank, ExpiryTimers::Place place);
  void WriteRun();
  // Moves the first timer of the earliest run to the buffer.
  void LoadNext();
  void FreeSpace(Run* run) const;
  void CloseFile();

  const TimerSpace space_;
  int file_ = -1;
  int64_t end_ = 0;
  std::multimap<Rank, Run> runs_;  // by their first timer
  std::map<Rank, ExpiryTimers::Place> buffer_;
  size_t buffer_bytes_ = 0;
  uint64_t file_bytes_ = 0;  // of `runs_`
  uint64_t dropped_ = 0;
};

}  // namespace eddy::server
