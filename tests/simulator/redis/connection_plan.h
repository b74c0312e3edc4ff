// The worlds of `eddy-sim --connections`: a small cluster with two logged databases, one kind of
// fault, and only the clients of tests/simulator/checkers/redis/connection_judge.cc. A run ends
// with its faults, and does not wait for the replicas to converge, so that seeds are cheap. Pure.
#pragma once

#include <chrono>
#include <cstdint>

#include "tests/simulator/plan.h"

namespace eddy::sim {

// Long enough for a node that is cut off to close its subscribers.
inline constexpr std::chrono::seconds kConnectionsLength{8};
// Besides RedisPlan::kLinearizableDatabase.
inline constexpr uint32_t kSecondLoggedDatabase = 7;

Plan DrawConnectionPlan(PlanOptions options);

}  // namespace eddy::sim
