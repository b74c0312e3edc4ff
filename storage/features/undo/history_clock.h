// A node's tick: the second of its clock plus an offset. It never falls, and never lags behind
// that of a message which the node has received. So no effect has an earlier tick than its cause,
// and the end of each tick is a consistent cut through the cluster. Pure.
//
// The tick may be one ahead of the clock without changing the offset. Otherwise every backup,
// restart and late reading of the clock would push all nodes further ahead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/time.h"

namespace eddy::storage {

class HistoryClock {
 public:
  // From `tick` on, ticks are so many seconds ahead of Unix time. Before the first, they equal it.
  struct Offset {
    uint64_t tick = 0;
    uint64_t seconds = 0;
  };

  HistoryClock() = default;
  // Requires ascending offsets.
  HistoryClock(uint64_t tick, std::vector<Offset> offsets)
      : tick_(tick), offsets_(std::move(offsets)) {}

  // Follows the node's clock, and reaches at least the tick `least`.
  void Advance(WallTime now, uint64_t least = 0);
  // Forgets the offsets that only earlier ticks need.
  void ForgetBefore(uint64_t tick);

  // The last tick that had ended at this time. If the clock was set back and showed the time twice,
  // the later occasion counts.
  uint64_t TickEndedBy(WallTime time) const;
  WallTime EndOf(uint64_t tick) const;

  uint64_t tick() const { return tick_; }
  uint64_t offset_seconds() const { return offsets_.empty() ? 0 : offsets_.back().seconds; }
  const std::vector<Offset>& offsets() const { return offsets_; }

 private:
  uint64_t tick_ = 0;
  std::vector<Offset> offsets_;
};

}  // namespace eddy::storage
