// The properties of a bucket as operators type and read them.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

inline constexpr const char* kBucketDefaults = "bucket_defaults";

// The name of the cluster setting that holds the bucket's properties.
inline std::string SettingOf(const std::string& bucket) { return "bucket/" + bucket; }

// For example "n=5 conflict=lww".
std::string InWords(const nlohmann::ordered_json& properties);

// KEY=VALUE sets a property. KEY= removes it, so that the default holds again. The nodes check the
// values.
Result<nlohmann::ordered_json> WithProperties(nlohmann::ordered_json properties,
                                              const std::vector<std::string>& words);

// The nodes never see the name of a property that is only removed, so they cannot refuse a typo.
Status CheckRemovedProperties(const GlobalOptions& global, const nlohmann::ordered_json& properties,
                              const std::vector<std::string>& words);

}  // namespace eddy::tools
