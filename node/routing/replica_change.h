// How one quorum of a partition changes between two layouts, and whom that needs. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "node/health/peers.h"
#include "node/routing/replica_count.h"

namespace eddy::node {

struct ReplicaChange {
  ReplicaCount n;
  std::vector<PeerIndex> from = {};  // removed members included
  std::vector<PeerIndex> to = {};
  // A replica was removed, and the new ones alone could leave one of its writes in a single zone.
  bool narrows_zones = false;

  bool Keeps(PeerIndex replica) const { return std::ranges::count(to, replica) > 0; }
  // A replica that stays copies too if the list shrinks, because a write may have reached few of
  // those that stay, or if it may be needed as a second zone.
  bool MustCopy(PeerIndex replica) const {
    return Keeps(replica) &&
           (to.size() < from.size() || narrows_zones || std::ranges::count(from, replica) == 0);
  }

  // Whether the old replicas for which `has_done` holds can speak for all of them. They must be a
  // majority, and include all that leave, because a request may have used only one of those. A
  // removed replica cannot tell with whom it shares its writes, so then all others are needed.
  template <class IsMember, class HasDone>
  bool IsCovered(IsMember is_member, HasDone has_done) const {
    const bool has_lost = !std::ranges::all_of(from, is_member);
    size_t done = 0;
    for (const PeerIndex replica : from) {
      if (!is_member(replica)) continue;
      if (has_done(replica)) {
        ++done;
      } else if (has_lost || !Keeps(replica)) {
        return false;
      }
    }
    return has_lost || from.empty() || 2 * done > from.size();
  }
};

}  // namespace eddy::node
