// The ring as a node's status shows it. Pure functions.
#pragma once

#include "base/status.h"
#include "ring/layout.h"
#include "wire/hello.h"

namespace eddy::wire {

// Whether the member is in another region than the replicas that the status lists.
bool IsFar(const NodeStatus& status, const MemberStatus& member);

// Whether partitions are moving, and the replicas of some do not begin with distinct zones.
bool MixesZones(const NodeStatus& status);

// The layout that the node's reads go by, in which the members of other regions have no weight.
// kCorruption if the status shows none.
[[nodiscard]] Result<ring::Layout> LayoutOf(const NodeStatus& status);

}  // namespace eddy::wire
