// Plans a layout with regions. Each region is planned like a cluster of its own (ring/planner.h),
// so a change in one region moves nothing in the others. Pure functions.
#pragma once

#include "base/status.h"
#include "ring/planner.h"

namespace eddy::ring {

// Whether the previous layout or the planned one has regions.
bool NeedsRegions(const PlanRequest& request);

// Requires members that are sorted by id and fit for a layout. kInvalidArgument for more than
// kRegionsMax regions. A region keeps its id and its position as long as it has members.
Result<Plan> PlanRegions(const PlanRequest& request);

}  // namespace eddy::ring
