// DynamoDB's numbers: 38 significant digits, and magnitudes from 1E-130 to below 1E+126. Their
// encodings sort as the numbers do. Pure functions.
//
//   number = 02                              zero
//          | 03 exponent pair+               positive: d.ddd times 10 to the (exponent - 130)
//          | 01 ~exponent ~pair+ FF          negative
//   pair   = 1 + two decimal digits; the first digit is not 0, and neither is the last pair 00
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::tables {

// The payload of a Type::kNumber. kInvalidArgument, with DynamoDB's text.
[[nodiscard]] Result<std::string> ParseNumber(std::string_view text);
// Without an exponent.
std::string FormatNumber(std::string_view payload);
void AppendFormattedNumber(std::string* out, std::string_view payload);

std::string NumberOf(int64_t value);
// Without its fraction. nullopt: it has more than 18 digits before the point.
std::optional<int64_t> WholePartOf(std::string_view payload);

// Exact. kInvalidArgument, with DynamoDB's text, if the result is no such number.
[[nodiscard]] Result<std::string> AddNumbers(std::string_view left, std::string_view right);
[[nodiscard]] Result<std::string> SubtractNumbers(std::string_view left, std::string_view right);

// What the number adds to the size of an item.
size_t NumberBytes(std::string_view payload);
bool IsNumber(std::string_view payload);

}  // namespace eddy::tables
