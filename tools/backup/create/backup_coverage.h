// Applies ring/coverage.h to the bucket properties and layouts that a backup has stored. Pure.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "ring/coverage.h"
#include "tools/backup/bucket_settings.h"

namespace eddy::tools {

// For all of these buckets, which may be those of tables. The layout must outlive the result.
ring::PartitionCoverage CoverageOfBuckets(const ring::Layout& layout,
                                          const BucketSettings& settings,
                                          std::span<const std::string> buckets,
                                          std::vector<bool> uses = {});

// Whether these nodes hold every acknowledged write of every bucket and table.
bool HoldAllWrites(const std::set<NodeId>& nodes, const ring::Layout& layout,
                   const BucketSettings& settings);

}  // namespace eddy::tools
