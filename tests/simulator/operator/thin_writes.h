// `eddy-sim --thin-writes`: only two members run while each partition gets a write, so no spare
// copy hides a wrong move or a missing mark. A few orders and faults follow. After each of them,
// the run finds the nodes that hold each write, and asks what their removal would mark. If it would
// mark nothing, it destroys them, so that only a write that is really lost fails the run.
#pragma once

#include "tests/simulator/operator/careless_operator.h"

namespace eddy::sim {

// False: the loss of any write would have been marked, so no holder was destroyed.
bool LoseThinWrite(CarelessOperator* person);

}  // namespace eddy::sim
