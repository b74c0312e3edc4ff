// An epoch counts the decisions that have changed where requests go: layouts, and steps of
// partitions (ring/partition_table.h). A request names the epoch at which it was placed, or 0.
#pragma once

#include <cstdint>

namespace eddy::ring {

using Epoch = uint32_t;

}  // namespace eddy::ring
