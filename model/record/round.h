// How the owners of a key agree on one order of its changes (CASPaxos; Rystsov, 2018). Who is to
// change the record asks all owners for a round. Once a majority has promised it, he changes the
// record as often as he likes, with one message to each owner, until a greater round is promised to
// somebody else. An owner takes a change of no round that is less than what it has promised.
#pragma once

#include <compare>
#include <cstdint>

#include "model/vector_clock/dot.h"

namespace eddy::lattice {

// Belongs to one proposer for ever, since a dot does.
struct Round {
  // Numbers are multiples of this, so that one divided by it is a whole number that every language
  // has: what a lock gives out (model/types/commands/locks.cc).
  static constexpr uint64_t kStep = 1 << 12;

  uint64_t number = 0;  // a time (base/hybrid_clock.h), or more than what was refused; 0: none
  Dot proposer;

  friend auto operator<=>(const Round&, const Round&) = default;
};

// Names one change for ever. What has the greater one replaces what has the lesser.
struct Ballot {
  Round round;
  uint64_t change = 0;  // of that round; grows

  friend auto operator<=>(const Ballot&, const Ballot&) = default;
};

}  // namespace eddy::lattice
