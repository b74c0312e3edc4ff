// Finds a row of a fixed table by its name, in any case. Each command is looked up several times,
// so most searches read only one slot, and no row.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "base/text/text.h"

namespace eddy {

// Row has a member `name`.
template <class Row>
class NameTable {
 public:
  // Borrows the row. Requires a new name, and fewer than kRowsMax rows.
  void Add(const Row* row) {
    Slot& slot = slots_[SlotOf(row->name)];
    CHECK(slot.row == nullptr && ++rows_ <= kRowsMax);
    slot = {PrefixOf(row->name), row};
  }
  // Null: there is none.
  const Row* Find(std::string_view name) const { return slots_[SlotOf(name)].row; }

 private:
  static constexpr unsigned kSlotBits = 10;
  static constexpr size_t kSlots = size_t{1} << kSlotBits;
  static constexpr size_t kRowsMax = kSlots * 3 / 4;
  static constexpr size_t kPrefixBytes = 7;

  struct Slot {
    uint64_t prefix = 0;
    const Row* row = nullptr;
  };

  // The first bytes in lower case, and the length. For a short name that is all of it.
  static uint64_t PrefixOf(std::string_view name) {
    uint64_t prefix = 0;
    for (const char c : name.substr(0, kPrefixBytes)) {
      prefix = prefix << 8 | static_cast<uint8_t>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    return prefix << 8 | std::min<size_t>(name.size(), UINT8_MAX);
  }

  // The name's slot, or the free one that it would take.
  size_t SlotOf(std::string_view name) const {
    const uint64_t prefix = PrefixOf(name);
    for (size_t at = prefix * 0x9e3779b97f4a7c15 >> (64 - kSlotBits);; at = (at + 1) % kSlots) {
      const Slot& slot = slots_[at];
      if (slot.row == nullptr) return at;
      if (slot.prefix != prefix) continue;
      if (name.size() <= kPrefixBytes || WordIs(name, slot.row->name)) return at;
    }
  }

  std::array<Slot, kSlots> slots_ = {};
  size_t rows_ = 0;
};

}  // namespace eddy
