#include "tools/json_input.h"

#include <utility>

#include <nlohmann/json.hpp>

namespace eddy::tools {

Result<nlohmann::ordered_json> ParseJsonInput(std::string_view text, const JsonLimits& limits) {
  if (const Status within = CheckJsonLimits(text, limits); !within)
    return std::unexpected(within.error());
  auto json = nlohmann::ordered_json::parse(text, nullptr, false);
  if (json.is_discarded()) return Fail(Code::kInvalidArgument, "the text is not valid JSON");
  return json;
}

nlohmann::ordered_json ParseNodeAnswer(std::string_view text) {
  auto json = ParseJsonInput(
      text, {.depth_max = 64, .members_max = kJsonUncounted, .values_max = kJsonUncounted});
  if (!json) return nullptr;
  return *std::move(json);
}

}  // namespace eddy::tools
