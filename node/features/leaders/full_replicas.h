// What a leader knows about the full disks of a key's other replicas, from their notices. A vote
// that too few of them can store stays undecided, so a leader asks here before it begins one.
#pragma once

#include "node/operation.h"
#include "node/routing/placement.h"

namespace eddy::node {

// The other replicas that have said that their disk is full.
PlaceMask FullReplicas(const OpContext& context, const Placement& placement);
// Whether the reachable replicas whose disks are not full are too few for a vote.
bool LacksRoom(const OpContext& context, const Placement& placement);

}  // namespace eddy::node
