// Any number of expiry timers in a fixed amount of memory. Those that are due first stay in memory,
// where renewing a key replaces its timer. The others wait in a file. Loop thread only.
#pragma once

#include <cstddef>
#include <optional>

#include "base/time.h"
#include "server/api/redis/events/expiry_timers.h"
#include "server/api/redis/events/spilled_timers.h"

namespace eddy::server {

// Timers in a file, less those that have ended. A file cannot be searched, so the ends are kept in
// the same order as the timers, and each cancels its timer when both are due.
class TimerLedger {
 public:
  using Expiry = ExpiryTimers::Expiry;

  explicit TimerLedger(const TimerSpace& space) : timers_(space.Part(2)), ends_(space.Part(2)) {}

  void Add(const Expiry& expiry) { timers_.Add(expiry); }
  void NoteEnded(const Expiry& expiry) { ends_.Add(expiry); }
  // Forgets the ends that it passes. After many of them, it leaves the rest to the next call.
  std::optional<Expiry> TakeDue(WallTime until);
  void Clear();
  bool empty() const { return timers_.empty(); }
  TimerUsage usage() const { return timers_.usage() + ends_.usage(); }

 private:
  SpilledTimers timers_;
  SpilledTimers ends_;
};

class TimerQueue {
 public:
  using Expiry = ExpiryTimers::Expiry;

  explicit TimerQueue(const TimerSpace& space)
      : early_bytes_max_(space.memory_bytes / 2), late_(space.Part(2)) {}

  // As in ExpiryTimers. `not_before` is ignored if such timers alone fill the memory.
  void Add(const Expiry& expiry, WallTime not_before = {});
  void Remove(const Expiry& expiry);
  // Any timer that is due at `now`.
  std::optional<Expiry> TakeDue(WallTime now);
  // Any timer, beginning with those in memory. One that was added twice may come twice.
  std::optional<Expiry> TakeAny();
  void Clear();

  // Whether memory is mostly taken by timers that are due earlier.
  bool IsCrowdedBefore(WallTime at) const {
    return early_.bytes() > early_bytes_max_ / 2 && early_.last_due() < at;
  }
  bool empty() const { return early_.empty() && late_.empty(); }
  TimerUsage usage() const { return late_.usage() + TimerUsage{.memory_bytes = early_.bytes()}; }

 private:
  const size_t early_bytes_max_;
  ExpiryTimers early_;
  TimerLedger late_;
};

}  // namespace eddy::server
