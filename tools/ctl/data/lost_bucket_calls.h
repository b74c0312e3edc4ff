// Reading and reopening the buckets that have lost data (server/insight/settings/lost_buckets.h).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/insight/settings/lost_buckets.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// `settings`: their values as JSON texts, by name.
insight::LostBuckets LostBucketsIn(const std::map<std::string, std::string>& settings);
Result<insight::LostBuckets> AskLostBuckets(const GlobalOptions& global);
// A backup from after a loss lists this among the members that it lacks. That makes it incomplete,
// so `backup prune` of any version keeps the last backup from before.
inline constexpr const char* kLostReplicas = "the lost replicas";

// For a command that reads the members' disks, where lost keys are simply missing. Returns whether
// some are, after a warning. `bucket` is empty for all buckets; kConflict if it names one
// that refuses listings.
[[nodiscard]] Result<bool> CheckForLostKeys(const GlobalOptions& global,
                                            const wire::NodeStatus& status,
                                            const std::string& bucket);

// Lets these buckets serve requests again, and waits until all members that answer know it. The
// nodes rebuild the indexes of their tables, because a surviving item may have lost its entries.
Status ReopenBuckets(const GlobalOptions& global, const std::vector<std::string>& buckets);

}  // namespace eddy::tools
