// Warns when a bytes_max in the configuration is about to delete stored keys, and stops a node
// whose limit seems to lack its unit. The data directory records the limits of the last start, so
// that the records are counted only when a limit is new or lower. Blocks; for the start of the
// process only.
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "node/routing/bucket.h"
#include "storage/engine.h"

namespace eddy::server {

// A warning for each bucket of which this node alone holds more than its new limit. kConflict if
// that limit is below kEvictingLimitBytesMin. Changes nothing.
[[nodiscard]] Result<std::vector<std::string>> CheckCacheLimits(storage::Engine* engine,
                                                                const node::BucketTable& configured,
                                                                WallTime now);

void RecordCacheLimits(storage::Engine* engine, const node::BucketTable& configured);

}  // namespace eddy::server
