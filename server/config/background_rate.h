// The rate limit for background work. Once the cluster-wide setting of this name exists, it
// overrides the key in every node's configuration. Its value is a JSON integer: the bytes a second
// of one node, which its cores share. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::cluster {
class Settings;
}

namespace eddy::server {

struct Config;

inline constexpr std::string_view kBackgroundRateSetting = "background.bytes_per_second";
inline constexpr uint64_t kBackgroundRateMin = uint64_t{64} << 10;
inline constexpr uint64_t kBackgroundRateMax = uint64_t{1} << 40;

// Of the setting's value. kInvalidArgument: it is no integer within the limits.
Result<uint64_t> ParseBackgroundRate(std::string_view value);

// The bytes a second of the core that has this configuration.
uint64_t BackgroundRateOfCore(const Config& config, const cluster::Settings& settings);

// A sentence for people if the node's configuration sets another rate than the one in force.
std::optional<std::string> OverriddenBackgroundRate(const Config& config,
                                                    const cluster::Settings& settings);

}  // namespace eddy::server
