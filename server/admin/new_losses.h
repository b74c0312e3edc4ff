// Derives from the live layouts which data has lost all its replicas. Pure.
#pragma once

#include <optional>

#include "node/bucket.h"
#include "ring/layout_history.h"
#include "server/insight/lost_buckets.h"

namespace eddy::server {

// `recorded` plus what the live layouts have lost since; nullopt if that is nothing. A partition is
// lost when all members that held it, in all regions, are removed or replaced before another member
// has copied it. A region is lost when that happens to all its members with data.
std::optional<insight::LostBuckets> WithNewLosses(const ring::LayoutHistory& layouts,
                                                  const node::BucketTable& table,
                                                  const insight::LostBuckets& recorded);

}  // namespace eddy::server
