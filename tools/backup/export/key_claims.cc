#include "tools/backup/export/key_claims.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace eddy::tools {

bool KeyClaims::Claim(std::string_view key, std::string_view owner) {
  if (is_crowded() && slots_.size() < kSlotsMax) {
    const size_t size = std::max<size_t>(2 * slots_.size(), 4);
    for (const Slot& moved : std::exchange(slots_, std::vector<Slot>(size))) {
      if (moved.owner != 0) Find(moved) = moved;
    }
  }
  const Slot claim = SlotOf(key, static_cast<uint32_t>(Hash64(owner)) | 1U);
  Slot& slot = Find(claim);
  if (slot.owner == kReleased) slot = claim;
  if (slot.owner != 0) return slot.owner == claim.owner;
  if (is_crowded()) return true;
  slot = claim;
  ++used_;
  return true;
}

void KeyClaims::Release(std::string_view key) {
  if (slots_.empty()) return;
  const Slot released = SlotOf(key, kReleased);
  if (Slot& slot = Find(released); slot.owner != 0) slot = released;
}

KeyClaims::Slot KeyClaims::SlotOf(std::string_view key, uint32_t owner) {
  const Digest digest = Hash128(key);
  return {.key_high = digest.high, .key_low = static_cast<uint32_t>(digest.low), .owner = owner};
}

KeyClaims::Slot& KeyClaims::Find(const Slot& wanted) {
  for (size_t place = wanted.key_high;; ++place) {
    Slot& slot = slots_[place % slots_.size()];
    const bool is_same = slot.key_high == wanted.key_high && slot.key_low == wanted.key_low;
    if (slot.owner == 0 || is_same) return slot;
  }
}

}  // namespace eddy::tools
