// `eddy-sim --thin-reads`: partitions move while members are down or full, or route by outdated
// layouts. After each decision, the run writes to a bucket without fallback nodes, and looks for a
// member by whose layouts a read quorum lacks some acknowledged write. It then stops the replicas
// that have the write, and reads it through that member. The read may fail, but must not miss the
// write. A new replica must also have all earlier writes when its partition switches.
#pragma once

#include "tests/simulator/operator/careless_operator.h"

namespace eddy::sim {

void ReadDuringMoves(CarelessOperator* person);

}  // namespace eddy::sim
