// Riak's counters, sets and maps as Eddy's values. Pure.
//
//   counter     a string with the number, which INCRBY changes
//   set, gset   a set
//   map         a hash. A field's name is its path with dots, such as "address.city". A flag is
//               "true" or "false", and a nested set has the field PATH.MEMBER for each member
#pragma once

#include <string_view>
#include <vector>

#include "base/status.h"
#include "tools/backup/export/json_lines.h"

namespace eddy::tools {

// `type`: as DataTypeOf (riak_answer.h) names it.
bool IsImportedDataType(std::string_view type);

// `body`: the answer of /datatypes/ or /counters/. An empty set or map gives no value.
Result<std::vector<Entry::Value>> ValuesOfDataType(std::string_view body);

}  // namespace eddy::tools
