// Runs a cluster of several regions through one seed: clients, faults and perhaps a change of the
// regions, then healing under steady writes. Beside the invariants of
// region_judge.h, home_judge.h and renewal_judge.h in tests/simulator/checkers/, it checks:
//
//   resides  no byte of a bucket's keys is on a disk outside its regions
//   empties  the notes of writes that have arrived are removed from the disks
//   reaps    tombstones are removed although writes go on
//
// and that a linearizable bucket is linearizable over all regions, that all nodes know the same
// layout of each version, and that each change of the regions ends. Some runs end with
// tests/simulator/regions/region_return.h.
#pragma once

#include "tests/simulator/cluster.h"

namespace eddy::sim {

Report RunRegionWorld(const RunOptions& options);

}  // namespace eddy::sim
