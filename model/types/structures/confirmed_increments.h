// Blind increments (model/types/structures/blind_additions.h) that a key leader has moved into
// their element's own record. Two leaders can do that at once, each with the hints that it has. So
// such a sibling names the part of the blind chain that it stands for, and each part counts once.
// It is a running total that nobody continues.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "model/record/record.h"
#include "model/types/structures/number.h"

namespace eddy::types {

struct ConfirmedIncrement {
  // The chain's total at the dot with this counter; both are 0 before the chain begins.
  struct Point {
    uint64_t counter = 0;
    Amount total = {};
  };

  ActorId actor = {};
  uint64_t chain = 0;
  Point from = {};
  Point to = {};

  // Requires a blind increment, and the marks of its record.
  static ConfirmedIncrement Of(const lattice::Sibling& blind, std::span<const lattice::Mark> marks);
  static ConfirmedIncrement Decode(std::string_view value);
  std::string Encode() const;

  bool IsContinuedBy(const ConfirmedIncrement& next) const {
    return actor == next.actor && chain == next.chain && to.counter == next.from.counter;
  }
};

// Requires the field and the value of a running total.
inline bool IsConfirmedIncrement(std::string_view field, std::string_view value) {
  return !field.empty() && !TailOfAmount(value).empty();
}

// What the confirmed increments of one element add to it.
Amount SumOfConfirmed(std::vector<ConfirmedIncrement> increments);

}  // namespace eddy::types
