// The plans of `eddy-sim --availability`: a small, quick cluster with default settings and few
// clients, whose only faults are lasting ones. Pure functions.
#pragma once

#include <chrono>
#include <string>

#include "ring/layout.h"
#include "tests/simulator/event_queue.h"
#include "tests/simulator/plan.h"

namespace eddy::sim {

Plan DrawAvailabilityPlan(const PlanOptions& options);
// For `eddy-sim --sickness`. The seed also chooses the kind of bucket.
Plan DrawSicknessPlan(const PlanOptions& options);
inline constexpr std::chrono::seconds kSicknessLength{30};
std::string DescribeLastingFaults(const LastingFaults& faults);

// Whether the node's clients must be served: its disk works, and in every partition it reaches a
// majority of healthy replicas that reach each other. It must also reach every replica that could
// lead, which only a chain of broken links or the lack of tunnels can prevent.
bool MustServe(const Plan& plan, const ring::Layout& layout, NodeIndex node);

}  // namespace eddy::sim
