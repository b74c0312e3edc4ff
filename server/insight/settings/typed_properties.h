// The properties of a bucket as operators type them, in eddyctl and in the web console. Pure
// functions.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"

namespace eddy::insight {

inline constexpr std::array kQuorumProperties = {"r", "w", "pr", "pw"};

// KEY=VALUE sets a property. KEY= removes it, so that the default holds again. settings.change
// checks the values.
Result<nlohmann::ordered_json> WithProperties(nlohmann::ordered_json properties,
                                              const std::vector<std::string>& words);

// Replaces `one`, `quorum` and `all` by numbers, which are all that a bucket stores. Returns a note
// for each number that depends on `n`.
std::vector<std::string> ReplaceQuorumNames(uint8_t n, nlohmann::ordered_json* properties);

// A sentence for each new property that deletes no stored key, but does delete the keys that are
// written from now on.
std::vector<std::string> SayLaterLosses(const nlohmann::ordered_json& before,
                                        const nlohmann::ordered_json& after);

}  // namespace eddy::insight
