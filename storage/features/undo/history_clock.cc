#include "storage/features/undo/history_clock.h"

#include <algorithm>
#include <chrono>

namespace eddy::storage {

namespace {

uint64_t UnixSecondOf(WallTime time) {
  return static_cast<uint64_t>(
      std::max<int64_t>(time.time_since_epoch() / std::chrono::seconds(1), 1));
}

}  // namespace

void HistoryClock::Advance(WallTime now, uint64_t least) {
  const uint64_t second = UnixSecondOf(now);
  const uint64_t own = second + offset_seconds();
  tick_ = std::max({tick_, own, least});
  if (tick_ <= own + 1) return;
  if (!offsets_.empty() && offsets_.back().tick == tick_) offsets_.pop_back();
  offsets_.push_back({.tick = tick_, .seconds = tick_ - 1 - second});
}

void HistoryClock::ForgetBefore(uint64_t tick) {
  while (offsets_.size() > 1 && offsets_[1].tick <= tick) offsets_.erase(offsets_.begin());
}

uint64_t HistoryClock::TickEndedBy(WallTime time) const {
  const uint64_t second = UnixSecondOf(time) - 1;
  for (size_t i = offsets_.size(); i > 0; --i) {
    const Offset& offset = offsets_[i - 1];
    if (second + offset.seconds + 1 >= offset.tick) return second + offset.seconds;
  }
  return second;
}

WallTime HistoryClock::EndOf(uint64_t tick) const {
  uint64_t end = tick + 1;
  for (const Offset& offset : offsets_) {
    if (offset.tick > tick) {
      // The ticks that were skipped have ended with the jump.
      end = std::min(end, offset.tick - offset.seconds);
    } else {
      end = tick + 1 - offset.seconds;
    }
  }
  return WallTime(std::chrono::seconds(static_cast<int64_t>(end)));
}

}  // namespace eddy::storage
