// What a bucket command means for the colocated Redis databases, for questions and messages. The
// nodes protect the databases (server/config/database_guards.h).
//
// `settings` is an answer of settings.show, and `changes` is as in BucketsAfter.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// Asks a node what it would make of `*changes`, and amends them likewise. Returns the node's
// explanations. `unused`: as in ChangeSetting.
Result<std::vector<std::string>> PreviewAmendments(const GlobalOptions& global,
                                                   const nlohmann::ordered_json& settings,
                                                   const std::vector<std::string>& unused,
                                                   nlohmann::ordered_json* changes);

// As settings.change takes them.
nlohmann::ordered_json ListOfChanges(const nlohmann::ordered_json& settings,
                                     const nlohmann::ordered_json& changes);

// A sentence for each database that loses its log.
std::vector<std::string> SayLostLogs(const nlohmann::ordered_json& settings,
                                     const nlohmann::ordered_json& changes);

// The bucket and the Redis databases that inherit its consistency, if none of them has keys.
Result<std::vector<std::string>> VacantBuckets(const GlobalOptions& global,
                                               const nlohmann::ordered_json& settings,
                                               const std::string& bucket);

}  // namespace eddy::tools
