// Sizes as people type them. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace eddy {

// "4096", "2MB", "100mb", "1.5 GiB" or "2Gi", in any case. As in redis.conf, kb, mb, gb and tb are
// powers of 1,024, and k, m, g and t are powers of 1,000. nullopt if it is no size, or too large.
std::optional<uint64_t> ParseTypedSize(std::string_view text);

// In the form that nodes of every version read, with the largest unit that is exact: "1536MiB".
std::string SizeForNodes(uint64_t bytes);

}  // namespace eddy
