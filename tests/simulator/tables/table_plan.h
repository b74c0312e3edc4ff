// What `eddy-sim --tables` changes in the plan of a seed. Pure functions.
#pragma once

#include <chrono>
#include <string>

#include "tests/simulator/plan.h"

namespace eddy::sim {

// Of a run with streams, unless the caller chooses another.
inline constexpr std::chrono::seconds kStreamsLength{10};

// The other clients become few. No disk or record is lost, because that would excuse everything.
void AddTables(const PlanOptions& options, Plan* plan);

// Some lines of DescribePlan.
std::string DescribeTables(const Plan& plan);

}  // namespace eddy::sim
