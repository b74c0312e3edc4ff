// Parses JSON that a client has sent, within limits and in time proportional to its size. Use it
// instead of ordered_json::parse, which copies an object's members, recursively, whenever the
// object grows. A pure function.
#pragma once

#include <string_view>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "base/text/json_limits.h"

namespace eddy::server {

// kTooLarge names the limit, and kInvalidArgument the position of a syntax error; neither repeats
// any of the text. Of members with the same name, the last one counts.
Result<nlohmann::ordered_json> ParseJsonInput(std::string_view text, const JsonLimits& limits = {});

}  // namespace eddy::server
