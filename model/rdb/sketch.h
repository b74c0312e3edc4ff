// Redis keeps a HyperLogLog as a string that begins with "HYLL"; Eddy as registers, which can be
// joined. Both have the same registers. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace eddy::rdb {

// Encoded as model/types/structures/registers.h has them; nullopt: the string is no HyperLogLog.
std::optional<std::string> RegistersOf(std::string_view string);
// The inverse: the string that Redis has for these registers.
std::string SketchOf(std::string_view registers);

}  // namespace eddy::rdb
