// `eddy-sim --drawn-states`: after one to three orders, each member draws whether it is well, down,
// lost or full. The verdict is checked then, and again after each member that returns. This reaches
// moves that several impaired members hold open, which a run with one fault at a time seldom does.
#pragma once

#include "tests/simulator/operator/careless_operator.h"

namespace eddy::sim {

void OrderAndDrawStates(CarelessOperator* person);

}  // namespace eddy::sim
