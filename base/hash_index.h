// Finds the elements of a growing sequence by their hash. Its owner keeps the sequence, so unlike a
// map the index copies no key and allocates nothing for an element. Pure.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace eddy {

class HashIndex {
 public:
  static constexpr size_t kAbsent = SIZE_MAX;

  // Makes room for the positions below `count`.
  void Reserve(size_t count) {
    if (2 * count > slots_.size()) Grow(count);
  }

  // Only the low 32 bits of a hash count. Requires a position above all earlier ones.
  void Add(uint64_t hash, size_t position) {
    Reserve(position + 1);
    Insert({static_cast<uint32_t>(hash), static_cast<uint32_t>(position + 1)});
  }

  // A position with this hash for which `is_wanted(position)` holds, or kAbsent.
  template <class IsWanted>
  size_t Find(uint64_t hash, IsWanted is_wanted) const {
    if (slots_.empty()) return kAbsent;
    const auto low = static_cast<uint32_t>(hash);
    for (size_t at = Wrap(low); slots_[at].number != 0; at = Wrap(at + 1)) {
      const size_t position = slots_[at].number - 1;
      if (slots_[at].hash == low && is_wanted(position)) return position;
    }
    return kAbsent;
  }

  bool HasHash(uint64_t hash) const {
    return Find(hash, [](size_t /*position*/) { return true; }) != kAbsent;
  }

 private:
  struct Slot {
    uint32_t hash;
    uint32_t number;  // the position, counted from 1; 0: the slot is free
  };

  size_t Wrap(size_t index) const { return index & (slots_.size() - 1); }

  void Insert(Slot slot) {
    size_t at = Wrap(slot.hash);
    while (slots_[at].number != 0) at = Wrap(at + 1);
    slots_[at] = slot;
  }

  [[gnu::noinline]] void Grow(size_t count) {
    constexpr size_t kFirstSlots = 8;
    std::vector<Slot> old(std::max(kFirstSlots, std::bit_ceil(2 * count)));
    old.swap(slots_);
    for (const Slot slot : old) {
      if (slot.number != 0) Insert(slot);
    }
  }

  std::vector<Slot> slots_;  // a power of two, and at most half of them are used
};

}  // namespace eddy
