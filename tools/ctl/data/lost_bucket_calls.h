// Reading and reopening the buckets that have lost data (server/insight/lost_buckets.h).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/insight/lost_buckets.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// `settings`: their values as JSON texts, by name.
insight::LostBuckets LostBucketsIn(const std::map<std::string, std::string>& settings);
Result<insight::LostBuckets> AskLostBuckets(const GlobalOptions& global);
// For a command that reads the members' disks, where lost keys are simply missing. `bucket` is
// empty for all buckets.
void WarnOfLostData(const GlobalOptions& global, const wire::NodeStatus& status,
                    const std::string& bucket);

// Lets these buckets serve requests again, and waits until all members that answer know it. The
// nodes rebuild the indexes of their tables, because a surviving item may have lost its entries.
Status ReopenBuckets(const GlobalOptions& global, const std::vector<std::string>& buckets);

// The lost buckets that a complete restore brings back. `bucket` is the only one that it covers, or
// empty for all. A backup from after the loss, which lists the bucket as lost too, does not count.
std::vector<std::string> BucketsRestored(const insight::LostBuckets& in_cluster,
                                         const insight::LostBuckets& in_backup,
                                         const std::string& bucket);

}  // namespace eddy::tools
