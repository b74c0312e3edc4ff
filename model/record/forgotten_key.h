// How a session says that its token had no room for what it has seen of a key. It still knows how
// many primary replicas held everything that it has seen, so a read keeps the session's guarantees
// if it hears from one of those for certain.
//
// The mark is an interval of an actor that never writes. No record covers it, so a node that does
// not know the mark asks every node that might hold the key, which is safe too.
#pragma once

#include <cstdint>
#include <optional>

#include "model/record/seen.h"

namespace eddy::lattice {

inline constexpr ActorId kForgottenKeyActor{.high = 0x666f72676f740000, .low = 0};

inline Seen SeenOfForgottenKey(uint8_t holders) {
  Seen seen;
  seen.context.Add({kForgottenKeyActor, 0, uint64_t{holders} + 1});
  return seen;
}

// Nullopt: `seen` has no mark.
inline std::optional<uint64_t> HoldersOfForgottenKey(const Seen& seen) {
  const uint64_t mark = seen.context.LastOf(kForgottenKeyActor).last;
  return mark == 0 ? std::nullopt : std::optional(mark - 1);
}

// What the session has seen since it forgot the key.
inline Seen WithoutForgottenMark(const Seen& seen) {
  Seen since{.context = {}, .there = seen.there};
  for (const Interval& interval : seen.context.intervals()) {
    if (interval.actor != kForgottenKeyActor) since.context.Add(interval);
  }
  return since;
}

}  // namespace eddy::lattice
