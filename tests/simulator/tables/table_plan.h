// What `eddy-sim --tables` changes in the plan of a seed. Pure functions.
#pragma once

#include <string>

#include "tests/simulator/plan.h"

namespace eddy::sim {

// The other clients become few. No disk or record is lost, because that would excuse everything.
void AddTables(const PlanOptions& options, Plan* plan);

// A line of DescribePlan.
std::string DescribeTables(const Plan& plan);

}  // namespace eddy::sim
