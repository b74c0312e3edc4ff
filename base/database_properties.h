// What nodes and tools must agree on about the properties of Redis databases.
#pragma once

#include <array>
#include <string_view>

namespace eddy {

// A database that is given one of these does not get the replicated log that log_databases gives
// the others, because each asks for another kind of bucket.
inline constexpr auto kPropertiesWithoutLog =
    std::to_array<std::string_view>({"consistency", "r", "w", "pr", "pw", "sloppy", "durability",
                                     "staleness", "home", "w_regions"});

}  // namespace eddy
