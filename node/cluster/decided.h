// The decisions of a cluster, one after the other: each makes the next layout, the next settings
// (node/cluster/settings.h) or the next steps of partitions (ring/partition_table.h). How many
// there were numbers the next one, and the members of the newest layout vote on it. So a member
// must never know a layout without the settings that were decided before it, or the other way
// round: it would take the next decision for another one.
#pragma once

#include <cstdint>
#include <set>

#include "base/ids.h"
#include "ring/layout.h"

namespace eddy::cluster {

// What was decided so far, as one member knows it; lives for one call.
struct Decided {
  const ring::Layout& newest;
  uint64_t settings = 0;  // the version of the newest ones
  uint64_t steps = 0;     // as ring::PartitionTable::steps
  // As ring::LayoutHistory::IsFull: no other layout can follow yet.
  bool full = false;

  uint64_t next() const { return newest.version() + settings + steps + 1; }

  // Whether these members of the newest layout can make the next decision: a majority of the
  // machines, by regions.
  bool IsQuorum(const std::set<NodeId>& voters) const { return newest.IsMajority(voters); }
};

}  // namespace eddy::cluster
