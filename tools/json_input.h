// The limits of each JSON input of eddyctl, and parsing within them. Depth is bounded because
// values are copied and printed by recursion; members of one object because an ordered object
// takes quadratic time to build. Pure.
#pragma once

#include <cstddef>
#include <limits>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "base/text/json_limits.h"

namespace eddy::tools {

// For counts that the size of the text bounds well enough.
inline constexpr size_t kJsonUncounted = std::numeric_limits<size_t>::max();
// The deepest format, a hash among the siblings of an import line, has six levels.
inline constexpr size_t kJsonInputDepthMax = 16;

// A document whose objects have a fixed set of members: a transaction, a backup's manifest.
constexpr JsonLimits DocumentJsonLimits(size_t bytes_max) {
  return {.bytes_max = bytes_max,
          .depth_max = kJsonInputDepthMax,
          .members_max = 64,
          .values_max = kJsonUncounted};
}
// A document whose objects may be as large as a hash. Only for nlohmann::json, which is sorted.
constexpr JsonLimits CollectionJsonLimits(size_t bytes_max) {
  return {.bytes_max = bytes_max,
          .depth_max = kJsonInputDepthMax,
          .members_max = kJsonUncounted,
          .values_max = kJsonUncounted};
}
// A command-line argument.
inline constexpr JsonLimits kArgumentJsonLimits = DocumentJsonLimits(128 * 1024);

// kTooLarge names the limit that was exceeded; kInvalidArgument if the text is not JSON.
Result<nlohmann::ordered_json> ParseJsonInput(std::string_view text, const JsonLimits& limits);

// The result of an admin call; null if it is not JSON or is nested too deeply. The protocol bounds
// its size, and an object may have a member for each bucket or user.
nlohmann::ordered_json ParseNodeAnswer(std::string_view text);

}  // namespace eddy::tools
