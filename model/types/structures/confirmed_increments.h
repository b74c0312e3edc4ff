// Blind increments (model/types/structures/blind_additions.h) that a key leader has made ordinary
// ones. Such a sibling is a running total that nobody continues, and names the part of the blind
// chain that it stands for. It keeps its dot, so the chain's next blind total replaces it. Version
// 0.6 made copies under new dots instead, perhaps on two leaders at once; each part counts once.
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

  // Requires IsOfBlindChain, and the marks of its record. It begins where the chain was removed.
  static ConfirmedIncrement Of(const lattice::Sibling& blind, std::span<const lattice::Mark> marks);
  static ConfirmedIncrement Decode(std::string_view value);
  std::string Encode() const;
};

// Requires the field and the value of a running total.
inline bool IsConfirmedIncrement(std::string_view field, std::string_view value) {
  return !field.empty() && !TailOfAmount(value).empty();
}

// Whether the running total is a blind one, or was confirmed under the same dot.
bool IsOfBlindChain(const lattice::Sibling& total);
// The blind form of an ordinary field, and the reverse. A chain's marks may have either.
std::string TwinOfField(std::string_view field);

// What the confirmed increments of one element add to it.
Amount SumOfConfirmed(std::vector<ConfirmedIncrement> increments);

}  // namespace eddy::types
