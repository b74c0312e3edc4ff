// Carries out a change of bucket properties: it shows what would be lost or moved, asks for
// confirmation, changes the settings and waits. `settings` is an answer of settings.show, and
// `wanted` holds all properties as they should become.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "tools/ctl/command.h"

namespace eddy::tools {

// The command line of `bucket create`, `set`, `defaults` and `drop`.
struct BucketOptions {
  std::string bucket;
  std::vector<std::string> properties;
  bool plan = false;
  bool yes = false;
  bool wait = false;
  bool creates = false;
  bool all = false;
};

// `unused`: buckets that are known to have no keys. `values`: other settings that change with it.
ExitCode ChangeBuckets(const GlobalOptions& global, const BucketOptions& options,
                       const nlohmann::ordered_json& settings, const std::string& setting,
                       const nlohmann::ordered_json& wanted,
                       const std::vector<std::string>& unused = {},
                       nlohmann::ordered_json values = nlohmann::ordered_json::object());

// Removes the log, and then changes the other properties. An empty database needs no confirmation.
ExitCode GiveUpLog(const GlobalOptions& global, BucketOptions options,
                   const nlohmann::ordered_json& settings, nlohmann::ordered_json wanted,
                   bool has_keys);

}  // namespace eddy::tools
