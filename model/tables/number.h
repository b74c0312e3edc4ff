// DynamoDB's numbers: 38 significant digits, and magnitudes from 1E-130 to below 1E+126. Their
// encodings sort as the numbers do. Pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::tables {

// The payload of a Type::kNumber. kInvalidArgument, with DynamoDB's text.
[[nodiscard]] Result<std::string> ParseNumber(std::string_view text);
// Without an exponent.
std::string FormatNumber(std::string_view payload);

}  // namespace eddy::tables
