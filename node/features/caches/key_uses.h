// When and how often the keys of caches were used, by their tokens. The table has a fixed size.
// When it is full, the key that was used least recently among eight is forgotten, and then counts
// as not used since it was written.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/time.h"

namespace eddy::node {

class KeyUses {
 public:
  static constexpr size_t kBytesPerKey = 8;

  struct Use {
    WallTime at = {};
    // Stops at 255, and halves for each minute without a use.
    unsigned count = 0;
  };

  // Takes its memory one page at a time, because clearing all of it would stall the node.
  explicit KeyUses(size_t keys_max)
      : sets_max_(keys_max / kWays + 1), pages_(sets_max_ / kSetsPerPage + 1) {}

  void Note(uint64_t token, WallTime now);
  Use Find(uint64_t token, WallTime now) const;

 private:
  static constexpr size_t kWays = 8;
  static constexpr size_t kSetsPerPage = 64;
  static constexpr unsigned kTimeBits = 36;  // two years of milliseconds
  static constexpr unsigned kTagBits = 20;

  struct Slot {
    uint64_t tag : kTagBits = 0;
    uint64_t used_ms : kTimeBits = 0;
    uint64_t count : 8 = 0;  // 0: the slot is free
  };
  struct alignas(64) Set {
    std::array<Slot, kWays> slots;
  };
  using Page = std::array<Set, kSetsPerPage>;

  static uint64_t TagOf(uint64_t token);
  static Use UseOf(const Slot& slot, WallTime now);

  const size_t sets_max_;
  std::vector<std::unique_ptr<Page>> pages_;  // null until one of its keys is used
};

}  // namespace eddy::node
