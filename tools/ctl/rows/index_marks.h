// The cluster-wide record of the buckets whose indexes need 'eddyctl index repair'. A command that
// may leave values without their index entries adds a mark, and a complete repair removes it.
//
//   record/index_repairs   {"users":"its indexes were changed"}
#pragma once

#include <functional>
#include <map>
#include <string>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "server/insight/settings/bucket_indexes.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

inline constexpr const char* kIndexRepairsSetting = "record/index_repairs";

// Of the buckets that have indexes of their own. `settings`: an answer of settings.show.
std::map<std::string, insight::BucketIndexes> IndexesByBucket(
    const nlohmann::ordered_json& settings);

// Marks the buckets with indexes that `is_concerned` accepts. `why` completes "needs a repair,
// because".
[[nodiscard]] Status MarkIndexes(const GlobalOptions& global,
                                 const std::function<bool(const std::string& bucket)>& is_concerned,
                                 const std::string& why);
// Also for a bucket that has just lost its last index.
[[nodiscard]] Status MarkIndexesOf(const GlobalOptions& global, const std::string& bucket,
                                   const std::string& why);

}  // namespace eddy::tools
