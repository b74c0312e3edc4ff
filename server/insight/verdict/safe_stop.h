// Whether a machine can be stopped now, by what the members say of themselves. A pure function.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "ring/layout.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/insight/verdict/health.h"

namespace eddy::insight {

// Succeeds if all other members are in good health and keep a quorum of every key with the default
// n. The error says why not: kUnavailable if waiting can help, kConflict if the cluster cannot
// spare the machine, kInvalidArgument if it has no member. `views` are all current members.
Status CheckSafeToStop(const ring::Layout& layout, std::vector<NodeView> views,
                       std::string_view machine);

// The buckets that need the machine because of their own properties, such as n = 1. Waiting does
// not help them.
std::vector<std::string> WarnOfStop(const BucketRules& rules, std::vector<NodeView> views,
                                    std::string_view machine);

}  // namespace eddy::insight
