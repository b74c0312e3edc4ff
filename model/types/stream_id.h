// Where the entries of a stream (model/types/stream.h) lie in its order. Plain values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "model/record/record.h"

namespace eddy::types {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
  bool IsZero() const { return ms == 0 && sequence == 0; }
};
inline constexpr StreamId kStreamIdMax = {UINT64_MAX, UINT64_MAX};

// The first so many entries between two ids, or the last.
struct StreamRange {
  StreamId first = {};
  StreamId last = kStreamIdMax;
  size_t count = SIZE_MAX;
  bool backwards = false;

  friend auto operator<=>(const StreamRange&, const StreamRange&) = default;
};
inline constexpr StreamRange kFirstEntry = {.count = 1};
inline constexpr StreamRange kLastEntry = {.count = 1, .backwards = true};

inline bool IsStreamEntry(const lattice::Sibling& sibling) {
  return sibling.field[0] == 'x' && sibling.field[1] == 'e';
}
inline StreamId IdOfEntry(const lattice::Sibling& entry) {
  ByteReader reader(std::string_view(entry.field).substr(2));
  return {.ms = reader.BigEndian64(), .sequence = reader.BigEndian64()};
}

}  // namespace eddy::types
