// The Redis databases inherit their properties, and their logs, from the bucket redis. These
// functions keep a bucket command from harming a database that way. They store what is to stay as
// the database's own property, which nodes of every version understand.
//
// `settings` is an answer of settings.show, and `changes` is as in BucketsAfter.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// redis:0 to redis:15.
std::vector<std::string> ColocatedDatabases();

// Adds to a change of the bucket redis, so that no database in use deletes more of its keys.
// Returns a sentence for each such database.
std::vector<std::string> ProtectDatabases(const GlobalOptions& global,
                                          const nlohmann::ordered_json& settings,
                                          nlohmann::ordered_json* changes);

// Adds log=true to a change that asks for more safety, and would remove the bucket's log by that.
// Returns a sentence if so. With `creates`, consistency=linearizable still means a vote on each
// key, because the transactions of earlier scripts need that.
std::vector<std::string> KeepLog(const nlohmann::ordered_json& settings, const std::string& bucket,
                                 bool creates, nlohmann::ordered_json* changes);

// A sentence for each database that loses its log.
std::vector<std::string> SayLostLogs(const nlohmann::ordered_json& settings,
                                     const nlohmann::ordered_json& changes);

// Whether a database depends on the properties of the bucket redis, which must then outlast a drop.
bool DatabasesDependOnRedis(const GlobalOptions& global, const nlohmann::ordered_json& settings);

// The bucket and the Redis databases that inherit its consistency, if none of them has keys.
Result<std::vector<std::string>> VacantBuckets(const GlobalOptions& global,
                                               const nlohmann::ordered_json& settings,
                                               const std::string& bucket);

}  // namespace eddy::tools
