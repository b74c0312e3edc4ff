// What nodes and tools must agree on about the properties of Redis databases.
#pragma once

#include <array>
#include <charconv>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace eddy {

// A database that is given one of these does not get the replicated log that log_databases gives
// the others, because each asks for another kind of bucket.
inline constexpr auto kPropertiesWithoutLog =
    std::to_array<std::string_view>({"consistency", "r", "w", "pr", "pw", "sloppy", "durability",
                                     "staleness", "home", "w_regions"});

// Whether a database of `n` replicas should keep its default log although it is given these
// properties, whose values are JSON texts: one of them asks for safety, and none names another kind
// of bucket. The caller then stores log = true with them, because stored settings without it mean
// what kPropertiesWithoutLog says.
inline bool ShouldKeepLog(const std::map<std::string, std::string>& properties, uint64_t n) {
  bool asks_for_safety = false;
  for (const auto& [name, value] : properties) {
    if (name == "log" || (name == "consistency" && value == R"("eventual")") ||
        (name == "home" && value != R"("none")")) {
      return false;
    }
    uint64_t number = 0;
    std::from_chars(value.data(), value.data() + value.size(), number);
    asks_for_safety |= ((name == "r" || name == "w") && number > n / 2) ||
                       ((name == "pr" || name == "pw" || name == "w_regions") && number > 0) ||
                       (name == "sloppy" && value == "false") ||
                       (name == "durability" && value == R"("sync")") ||
                       (name == "staleness" && value == R"("off")");
  }
  return asks_for_safety;
}

// A smaller bytes_max is most likely a size without its unit, which would evict every key.
inline constexpr uint64_t kEvictingLimitBytesMin = uint64_t{16} * 1024;

}  // namespace eddy
