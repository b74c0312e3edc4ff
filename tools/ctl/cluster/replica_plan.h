// What moves where a bucket gets another number of replicas: who copies how much from whom, and who
// drops what.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// Of these `changes` to `settings`, as in BucketsAfter: `buckets`, each with its `moves` and
// `drops`, in bytes where a sample of the keys says so. Empty: no data moves.
Result<nlohmann::ordered_json> PlanReplicaMoves(const GlobalOptions& global,
                                                const nlohmann::ordered_json& settings,
                                                const nlohmann::ordered_json& changes,
                                                const std::vector<std::string>& unused);

void PrintReplicaPlan(const Output& output, const nlohmann::ordered_json& plan);

// Of one copy of a named bucket, from a sample of its keys; 0 if they cannot be read.
uint64_t EstimateBytes(const GlobalOptions& global, const wire::NodeStatus& status,
                       const std::string& bucket);

}  // namespace eddy::tools
