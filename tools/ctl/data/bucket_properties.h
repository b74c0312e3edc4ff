// The properties of a bucket as operators type and read them.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "server/insight/settings/typed_properties.h"
#include "tools/backup/bucket_settings.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

inline constexpr const char* kBucketDefaults = "bucket_defaults";

// The name of the cluster setting that holds the bucket's properties.
inline std::string SettingOf(const std::string& bucket) { return "bucket/" + bucket; }

// The properties of all buckets by an answer of settings.show, after `changes`: an object with the
// new values by setting, in which null removes one.
BucketSettings::Own BucketsAfter(const nlohmann::ordered_json& settings,
                                 const nlohmann::ordered_json& changes = {});

// insight::ReplaceQuorumNames for the new properties `(*changes)[setting]`.
std::vector<std::string> ReplaceQuorumNames(const nlohmann::ordered_json& settings,
                                            const std::string& setting,
                                            nlohmann::ordered_json* changes);

// For example "n=5 conflict=lww".
std::string InWords(const nlohmann::ordered_json& properties);

using insight::WithProperties;

// The nodes never see the name of a property that is only removed, so they cannot refuse a typo.
Status CheckRemovedProperties(const GlobalOptions& global, const nlohmann::ordered_json& properties,
                              const std::vector<std::string>& words);

// The name as a positional argument of a proposed command.
std::string BucketArgument(const std::string& bucket);

}  // namespace eddy::tools
