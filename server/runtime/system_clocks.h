// The clocks that measure how long something takes. Each call reads the system's clock, unlike
// those of server/runtime/clock.h. Any thread.
#pragma once

#include <chrono>
#include <ctime>

#include "base/time.h"

namespace eddy::server {

inline MonotonicTime Moment() {
  return MonotonicTime(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

// Zero if the system does not measure it.
inline Duration CpuTimeOfThread() {
  timespec used{};
  if (clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) != 0) return {};
  return std::chrono::duration_cast<Duration>(std::chrono::seconds(used.tv_sec) +
                                              std::chrono::nanoseconds(used.tv_nsec));
}

}  // namespace eddy::server
