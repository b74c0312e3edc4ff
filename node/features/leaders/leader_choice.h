// Which replica of a linearizable key each replica chooses as the leader, and which one a majority
// chooses (docs/internals/decisions/key-leader.md#linearizable-keys). Nodes that have the same
// reports get the same answers, so at most one replica finds itself elected. A value that borrows
// its arguments.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <span>

#include "node/routing/placement.h"
#include "wire/candidacy.h"

namespace eddy::node {

// Among candidates the least rank leads, and among equal ranks the first in the preference list.
unsigned LeaderRank(const wire::MemberReport& replica, const Placement& placement);
// Likewise for an eventually consistent key. The best rank is 0.
unsigned EventualLeaderRank(wire::Fitness fitness, wire::Penalty penalty);

class LeaderChoice {
 public:
  // `reports`: one for each of the placement's readers; null for a replica that nobody reaches.
  // The places in `passed_over` vote, but are no candidates.
  LeaderChoice(const Placement& placement, std::span<const wire::MemberReport* const> reports,
               PlaceMask passed_over);

  // The place of the best candidate among these.
  std::optional<size_t> BestOf(PlaceMask places) const;
  // The replicas with a working store that choose this place.
  PlaceMask VotersFor(size_t place) const;
  bool IsMajority(PlaceMask places) const;
  std::optional<size_t> Elected() const;

 private:
  const Placement& placement_;
  const std::span<const wire::MemberReport* const> reports_;
  std::array<PlaceMask, Placement::kPlacesMax> links_{};  // that work both ways, by place
  PlaceMask voters_ = 0;
  PlaceMask candidates_ = 0;
};

}  // namespace eddy::node
