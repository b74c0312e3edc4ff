// Consecutive entries of a replicated log, by the numbers that its leader has given them. What a
// leader has found at its election belongs to entry 0. Pure.
#pragma once

#include <cstdint>

namespace eddy::storage {

struct EntryRange {
  uint64_t begin = 0;
  uint64_t end = UINT64_MAX;  // not included

  bool Contains(uint64_t entry) const { return begin <= entry && entry < end; }
};

}  // namespace eddy::storage
