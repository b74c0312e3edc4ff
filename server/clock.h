// The daemon's clocks, read at most once a turn of the loop: everything that one turn does happens
// at one moment. Loop thread only.
#pragma once

#include <chrono>

#include "base/time.h"
#include "server/net/fault_table.h"

namespace eddy::server {

inline MonotonicTime Moment() {
  return MonotonicTime(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

class TurnClock {
 public:
  // `faults` may shift the wall clock; it outlives this.
  explicit TurnClock(const FaultTable* faults = nullptr) : faults_(faults) {}

  Now Read() {
    if (stale_) {
      stale_ = false;
      now_.monotonic = Moment();
      now_.wall = WallTime(std::chrono::duration_cast<WallTime::duration>(
          std::chrono::system_clock::now().time_since_epoch()));
    }
    Now now = now_;
    if (faults_ != nullptr) now.wall += faults_->machine().clock_offset;
    return now;
  }
  // The loop may have waited since.
  void NextTurn() { stale_ = true; }

 private:
  const FaultTable* const faults_;
  bool stale_ = true;
  Now now_;
};

}  // namespace eddy::server
