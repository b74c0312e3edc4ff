// The daemon's clocks, read at most once a turn of the loop: everything that one turn does happens
// at one moment, unless a script makes it long. Loop thread only.
#pragma once

#include <chrono>

#include "base/time.h"
#include "node/cluster/cluster_clock.h"
#include "server/runtime/fault_table.h"
#include "server/runtime/system_clocks.h"

namespace eddy::server {

class TurnClock {
 public:
  // `faults` may shift the wall clock; it outlives this.
  explicit TurnClock(const FaultTable* faults = nullptr) : faults_(faults) {}

  // From now on, Read gives the time that the members agree on. `cluster` outlives all reads.
  void Follow(const cluster::ClusterClock* cluster) { cluster_ = cluster; }

  Now Read() {
    Now now = ReadOwn();
    if (cluster_ != nullptr) now.wall = cluster_->TimeAt(now);
    return now;
  }
  // This machine's clocks, right or wrong.
  Now ReadOwn() {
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
  const cluster::ClusterClock* cluster_ = nullptr;
  bool stale_ = true;
  Now now_;
};

}  // namespace eddy::server
