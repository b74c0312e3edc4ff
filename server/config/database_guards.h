// The colocated Redis databases inherit their properties, and their logs, from the bucket redis.
// These rules keep a change of settings from harming a database that way. They store what stays
// as an ordinary property, so stored settings mean the same to nodes of every version. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/config/cluster_buckets.h"
#include "server/config/config.h"

namespace eddy::server {

struct DatabaseFacts {
  std::set<std::string> empty = {};      // the caller has found no live key in them
  std::set<std::string> unwritten = {};  // the members store no key of them, not even a deleted one
  // The caller changes some database together with redis, and so has chosen which ones inherit.
  bool names_databases = false;
};

// Amends `*after`, and returns a sentence for each amendment:
//
//   - redis is reopened instead of removed while a database depends on its properties;
//   - a database in use does not inherit a value that would delete more of its keys;
//   - a database keeps its log if its new properties ask for more safety.
//
// kInvalidArgument: the settings are invalid, or ask for safety that a log cannot give.
Result<std::vector<std::string>> GuardDatabases(const BucketValues& before,
                                                const DatabaseFacts& facts, BucketValues* after);

// The last rule, for the first settings of a cluster. A node must start with any file that an
// earlier release accepted, so this refuses nothing, and WarnOfLostLogs reports the exceptions.
void KeepFirstLogs(BucketValues* values);
std::optional<std::string> WarnOfLostLogs(const Config& config);

}  // namespace eddy::server
