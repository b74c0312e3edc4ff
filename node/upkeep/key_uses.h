// When keys of caches were last used, for eviction (node/upkeep/evictor.h). It has a fixed size: a
// key whose slot another key has taken counts as not used since it was written.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.h"

namespace eddy::node {

class KeyUses {
 public:
  // Takes no memory before the first use.
  explicit KeyUses(size_t slots) : slots_max_(slots) {}

  void Note(uint64_t token, WallTime now) {
    slots_.resize(slots_max_);
    slots_[token % slots_.size()] = {token, now};
  }
  // The epoch if it is not known.
  WallTime LastUse(uint64_t token) const {
    if (slots_.empty()) return {};
    const Slot& slot = slots_[token % slots_.size()];
    return slot.token == token ? slot.used_at : WallTime();
  }

 private:
  struct Slot {
    uint64_t token = 0;
    WallTime used_at;
  };

  const size_t slots_max_;
  std::vector<Slot> slots_;
};

}  // namespace eddy::node
