// Counts the keys and bytes of buckets. Each function blocks until it has read their records. One
// thread.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "base/status.h"
#include "tools/backup/bucket_settings.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/bucket_losses.h"
#include "wire/hello.h"

namespace eddy::tools {

// By the name that people use for a region, its members that hold data.
std::map<std::string, size_t> DataMembersByRegion(const wire::NodeStatus& status);

// Reads each key with its quorum, so every member must answer.
[[nodiscard]] Result<UsageByBucket> CountUsage(const GlobalOptions& global);

// Has each member count its own records, which is much faster. While a member is down or data is
// moving, the result is an estimate. Falls back to CountUsage if no member can count.
[[nodiscard]] Result<UsageByBucket> EstimateUsage(const GlobalOptions& global,
                                                  const wire::NodeStatus& status,
                                                  const BucketSettings& buckets);
// Likewise for the `named` buckets and their tables; none: for all. The members read only where
// those have rows.
[[nodiscard]] Result<UsageByBucket> EstimateUsageOf(const GlobalOptions& global,
                                                    const wire::NodeStatus& status,
                                                    const BucketSettings& buckets,
                                                    const std::set<std::string>& named);

// Whether the bucket has no live key. The items of its tables do not count.
[[nodiscard]] Result<bool> IsUnused(const GlobalOptions& global, const std::string& bucket);

}  // namespace eddy::tools
