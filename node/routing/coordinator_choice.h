// Which node coordinates a plain read or write (Dynamo, sections 4.5 and 6.4): this one if it is a
// healthy replica of the key, otherwise a quick replica, and a fallback node if no replica can be
// reached. On the node's thread.
#pragma once

#include <optional>
#include <span>

#include "base/status.h"
#include "node/operation.h"
#include "node/routing/placement.h"

namespace eddy::node {

// Whether this node is one of the replicas that reads use. Only those coordinate, also for writes,
// because a replica that a newer layout adds may not have the key yet.
inline bool IsReader(const Placement& placement) {
  return placement.PlaceOf(kSelf) < placement.readers;
}
inline bool MayActAsFallback(const Placement& placement, bool sloppy) {
  return sloppy && placement.IsStandIn(kSelf);
}
Error NotAReplica();

// Whether this node coordinates a read, or else forwards it. `damaged`: this replica has lost
// records near the key. kUnavailable for a read that was forwarded to the wrong node.
Result<bool> ReadsHere(const OpContext& context, const Origin& origin, const Placement& placement,
                       bool sloppy, bool damaged);

struct WriteTerms {
  bool sloppy = false;
  bool avoids_self = false;  // another replica is better, for example because this disk is full
};
// The coordinator of a write, which may be kSelf; nullopt: no candidate can be reached.
// `refused_by`: the coordinators that have refused the write.
std::optional<PeerIndex> ChooseReplica(OpContext& context, const Placement& placement,
                                       WriteTerms terms, std::span<const PeerIndex> refused_by);

}  // namespace eddy::node
