// The value of a key, as RDB files and DUMP payloads have it, in every encoding that Redis from 2.6
// on and Valkey have written: a type of Eddy's, of which a HyperLogLog is one, too. What Eddy does
// not take is read to its end all the same, without its memory, and named. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "model/rdb/input.h"
#include "model/types/collection.h"

namespace eddy::rdb {

// Both have given the number 22 to a type of their own.
enum class Writer : uint8_t { kRedis, kValkey };

struct Value {
  std::string bytes = {};             // of a string
  types::Collection collection = {};  // with a type: in place of bytes
  // Set: Eddy does not take it, and neither is here. kTooLarge names the limit.
  std::optional<Error> refused = {};
  // Set if it is refused because Eddy lacks its type: "array", or a module's name for its type.
  std::string unsupported_type = {};
};

// `type`: the byte that says how it is encoded. Damage is an error of the input's; what was read
// then means nothing.
Value ReadValue(uint8_t type, Writer writer, Input* input);

// What DUMP answers: the type and the value, the version of the format, and the sum of all that.
// kCorruption: it is damaged. A value of an unknown type is refused.
[[nodiscard]] Result<Value> ReadDump(std::string_view payload);

}  // namespace eddy::rdb
