// Keeps a mistaken bytes_max in the configuration from deleting stored keys. A starting node cannot
// ask, so it refuses to start. The data directory records the limits of the last start, so that the
// records are counted only when a limit is new or lower. Blocks; for the start of the process only.
#pragma once

#include "base/status.h"
#include "base/time.h"
#include "node/bucket.h"
#include "storage/engine.h"

namespace eddy::server {

// kConflict if this node alone holds more of a bucket than its new limit. Changes nothing.
[[nodiscard]] Status CheckCacheLimits(storage::Engine* engine, const node::BucketTable& configured,
                                      WallTime now);

void RecordCacheLimits(storage::Engine* engine, const node::BucketTable& configured);

}  // namespace eddy::server
