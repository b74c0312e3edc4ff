// How the columns of a row become a key, and a sort key that compares as the columns do. Pure.
//
//   key  = the columns, joined by ':', and then with a backslash before their ':' and backslashes
//   sort = the columns, with a tab between them:
//            text      as it is
//            int       20 digits; if negative, '-' and its distance from the least 64-bit number
//            time      2027-01-05T09:00:00.000Z
//            timeuuid  2027-01-05T09:00:00.0000000Z, a space and the UUID
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::tools {

struct SortColumn {
  enum class Type : uint8_t { kText, kInt, kTime, kTimeUuid };

  // NAME or NAME:TYPE, in any letter case.
  static Result<SortColumn> Parse(std::string_view given);
  // The error names the column.
  Result<std::string> Encode(std::string_view text) const;

  std::string name;
  Type type = Type::kText;
};

std::string JoinKeyColumns(std::span<const std::string> texts);

// Also for the terms of Riak's integer indexes.
std::string SortableInteger(int64_t number);

}  // namespace eddy::tools
