// What scripts find in their Lua, and how it is kept from them. Lua 5.1 has no tables that are only
// read, so scripts see the globals and each library through an empty table that refuses writes.
// rawset, setmetatable and table.insert, which would get past that, refuse these facades; pairs,
// next and rawget read the table behind them.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/api/redis/lua/lua.h"
#include "server/api/redis/lua/lua_values.h"

namespace eddy::server {

// What the functions of a Lua know of the run that is under way.
struct LuaRun {
  static LuaRun& Of(lua_State* lua);

  bool leaves_traces = false;  // in a library, so that the sandbox serves no other run
  uint64_t random = 0;
  RespVersion version = RespVersion::k2;  // in which commands answer
  int failed_at_line = 0;
  // The settings of cjson.encode_sparse_array.
  lua_Number json_sparse_ratio = 2;
  lua_Number json_sparse_safe = 10;
  // Null while a library is loaded: then it may register functions, and run no commands.
  LuaHost* host = nullptr;
  std::vector<LuaFunction> registered = {};
  std::string_view wanted = {};  // of these, for PushWantedFunction
};

// Raises an error if the run has had its time. For loops that take no step (lua_limits.h).
void KeepToLuaTime(lua_State* lua);

void OpenSandbox(lua_State* lua);

// Pops a value, which scripts see as this global from now on.
void SetSandboxGlobal(lua_State* lua, const char* name);
void PushWords(lua_State* lua, std::span<const std::string_view> words);
// Once, of the library that has just run; nil where it has registered none of that name.
void PushWantedFunction(lua_State* lua);

}  // namespace eddy::server
