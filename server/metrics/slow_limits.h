// What counts as slow at a node, and how much of it is remembered: set at the Redis door, as
// SLOWLOG has it, until the next start.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace eddy::server {

struct SlowLimits {
  static constexpr size_t kEntriesMax = 10'000;

  int64_t slower_than_us = 10'000;  // negative: nothing is slow
  size_t entries_max = 128;

  bool IsSlow(Duration took) const { return slower_than_us >= 0 && took.count() >= slower_than_us; }
};

}  // namespace eddy::server
