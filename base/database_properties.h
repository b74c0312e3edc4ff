// What nodes and tools must agree on about the properties of Redis databases.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace eddy {

// A database that is given one of these does not get the replicated log that log_databases gives
// the others, because each asks for another kind of bucket.
inline constexpr auto kPropertiesWithoutLog =
    std::to_array<std::string_view>({"consistency", "r", "w", "pr", "pw", "sloppy", "durability",
                                     "staleness", "home", "w_regions", "w_zones"});

// In the setting of a database that is losing its log, or has lost it, together with its keys
// (docs/internals/decisions/replicated-log.md#giving-up-the-log).
inline constexpr const char* kGivesUpLog = "gives_up_log";

// redis:0 to redis:15.
inline std::vector<std::string> ColocatedDatabases() {
  constexpr size_t kCount = 16;
  std::vector<std::string> databases(kCount, "redis:");
  for (size_t i = 0; i < kCount; ++i) databases[i] += std::to_string(i);
  return databases;
}

// A smaller bytes_max is most likely a size without its unit, which would evict every key.
inline constexpr uint64_t kEvictingLimitBytesMin = uint64_t{16} * 1024;

}  // namespace eddy
