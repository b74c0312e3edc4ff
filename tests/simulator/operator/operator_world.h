// `eddy-sim --operator`: a careless operator gives random commands, often with the wrong name,
// while nodes are down, full, cut off or lost. The commands run eddyd's own admin calls. In the end
// the operator repairs what can be repaired, and follows the advice of `doctor`. The rules:
//
//   marks     every acknowledged put, overwrite and delete shows in the end, unless it was marked
//             as lost; one lost machine or zone marks no bucket whose writes have two copies
//   deleted   tombstones are removed in the end, and their values never return, even after a mark
//   service   no change makes requests fail that succeeded before it
//   handover  a member that answers is removed only after it has handed over its data
//   cancel    a cancellation leaves no change waiting, and gives the former service back
//   verdict   requests succeed and fail as the verdict says
//   advice    doctor agrees with the verdict, gives up no running node, and leads to recovery
//   orders    an accepted order is carried out or the log says why not, unless all nodes that
//             could know it are gone
//   settles   any sequence of losses ends in a settled ring, with verified replicas and no hints
//   split     no two layouts have the same version
//   moves     an absent member holds up only the partitions that need it
//   departed  a member that has left is never admitted again
//
// thin_writes.h, thin_reads.h and drawn_states.h aim such runs at the states that hide faults.
#pragma once

#include "tests/simulator/cluster.h"

namespace eddy::sim {

// Only the seed, the aim, the bug and the listener of `options` count.
Report RunOperatorWorld(const RunOptions& options);

}  // namespace eddy::sim
