// The first line of a source, where it is one such as "#!lua name=mylib" or "#!lua
// flags=no-writes". Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::server {

struct LuaHeader {
  bool is_there = false;
  std::optional<std::string> name = {};
  bool no_writes = false;
};
// The error is in Redis's words, without "ERR".
[[nodiscard]] Result<LuaHeader> ReadLuaHeader(std::string_view source, bool of_library);
// What Lua compiles: all but that line, whose end stays so that the others keep their numbers.
std::string_view LuaBody(std::string_view source);

// Of a library or a function.
bool IsLuaName(std::string_view name);
inline constexpr const char* kLuaNameRule =
    "names can only contain letters, numbers, or underscores(_) and must be 1 to 256 characters "
    "long";
// Of a script or a function.
bool IsLuaFlag(std::string_view flag);

}  // namespace eddy::server
