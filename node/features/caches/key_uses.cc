#include "node/features/caches/key_uses.h"

#include <algorithm>
#include <chrono>

namespace eddy::node {

namespace {

constexpr uint64_t LowBits(unsigned bits) { return (uint64_t{1} << bits) - 1; }

}  // namespace

// The top bits of a token are its hash slot, which all keys of a colocated database share.
uint64_t KeyUses::TagOf(uint64_t token) { return (token >> 28) & LowBits(kTagBits); }

KeyUses::Use KeyUses::UseOf(const Slot& slot, WallTime now) {
  if (slot.count == 0) return {};
  const auto now_ms = static_cast<uint64_t>(now.time_since_epoch().count());
  uint64_t age_ms = (now_ms - slot.used_ms) & LowBits(kTimeBits);
  if (age_ms > LowBits(kTimeBits - 1)) age_ms = 0;  // the clock was set back
  constexpr uint64_t kHalfLifeMs = 60'000;
  return {
      .at = now - std::chrono::milliseconds(age_ms),
      .count = static_cast<unsigned>(slot.count) >> std::min<uint64_t>(age_ms / kHalfLifeMs, 8)};
}

void KeyUses::Note(uint64_t token, WallTime now) {
  const size_t set = token % sets_max_;
  std::unique_ptr<Page>& page = pages_[set / kSetsPerPage];
  if (page == nullptr) page = std::make_unique<Page>();
  auto& slots = (*page)[set % kSetsPerPage].slots;
  const uint64_t tag = TagOf(token);
  auto slot = std::ranges::find_if(slots, [&](const Slot& each) { return each.tag == tag; });
  unsigned count = 0;
  if (slot != slots.end()) {
    count = UseOf(*slot, now).count;
  } else {
    slot =
        std::ranges::min_element(slots, {}, [&](const Slot& each) { return UseOf(each, now).at; });
  }
  slot->tag = tag & LowBits(kTagBits);
  slot->used_ms = static_cast<uint64_t>(now.time_since_epoch().count()) & LowBits(kTimeBits);
  slot->count = static_cast<uint8_t>(std::min(count + 1, 255U));
}

KeyUses::Use KeyUses::Find(uint64_t token, WallTime now) const {
  const size_t set = token % sets_max_;
  const std::unique_ptr<Page>& page = pages_[set / kSetsPerPage];
  if (page == nullptr) return {};
  for (const Slot& slot : (*page)[set % kSetsPerPage].slots) {
    if (slot.tag == TagOf(token)) return UseOf(slot, now);
  }
  return {};
}

}  // namespace eddy::node
