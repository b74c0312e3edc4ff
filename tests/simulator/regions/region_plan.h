// The plan of a world with several regions (`eddy-sim --regions`). Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tests/simulator/plan.h"

namespace eddy::sim {

// The buckets of such a world, beside kRegisterBucket.
inline constexpr std::string_view kEverywhereBucket = "everywhere";
inline constexpr std::string_view kResidentBucket = "resident";  // only in the first region
inline constexpr std::string_view kTwoRegionsBucket = "twice";   // w_regions = 2
inline constexpr std::string_view kHomeBucket = "home";          // run by the first region
inline constexpr std::string_view kQueueBucket = "redis:1";      // colocated
inline constexpr std::string_view kVoteBucket = "redis:2";       // the same with failover = "vote"

Plan DrawRegionPlan(const PlanOptions& options);

// As layouts store it. The first region has no name, like that of a cluster that began alone.
std::string RegionName(uint32_t region);

}  // namespace eddy::sim
