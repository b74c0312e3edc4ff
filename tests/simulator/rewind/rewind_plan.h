// The plans of `eddy-sim --rewind`: three or four nodes, frequent short faults, and few requests.
// Seeds take turns with transactions, a ledger (tests/simulator/rewind/ledger.h), Redis clients and
// tables. A run ends with its faults, because the other modes test convergence.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "tests/simulator/plan.h"

namespace eddy::sim {

inline constexpr std::chrono::seconds kRewindLength{5};

// Linearizable buckets, databases and tables have `point_in_time` like the first of these.
inline constexpr std::string_view kBucketWithHistory = "siblings";
// It leaves the undo policy after two ticks, and its rows keep changing.
inline constexpr std::string_view kDroppedBucket = "dropped";
inline constexpr std::string_view kBucketWithoutHistory = "plain";
inline constexpr uint32_t kLedgerDatabase = 5;

Plan DrawRewindPlan(const PlanOptions& options);

}  // namespace eddy::sim
