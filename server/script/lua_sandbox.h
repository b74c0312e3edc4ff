// What scripts find in their Lua, and how it is kept from them. Lua 5.1 has no tables that are only
// read, so scripts see the globals and each library through an empty table that refuses writes.
// rawset, setmetatable and table.insert, which would get past that, refuse these tables.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/script/lua.h"
#include "server/script/lua_values.h"

namespace eddy::server {

// What the functions of a Lua know of the run that is under way: the data of its allocator.
struct LuaRun {
  static LuaRun& Of(lua_State* lua);

  size_t bytes = 0;  // of the whole Lua
  size_t bytes_max = SIZE_MAX;
  std::chrono::steady_clock::time_point until = {};
  bool too_long = false;
  bool leaves_traces = false;  // in a library, so that the sandbox serves no other run
  uint64_t random = 0;
  RespVersion version = RespVersion::k2;  // in which commands answer
  int failed_at_line = 0;
  // Null while a library is loaded: then it may register functions, and run no commands.
  LuaHost* host = nullptr;
  std::vector<LuaFunction> registered = {};
  std::string_view wanted = {};  // of these, for PushWantedFunction
};

// Raises an error if the run has had its time. For work that runs no instruction.
void KeepToLuaTime(lua_State* lua);
// Does so every so many instructions.
void KeepToLuaTime(lua_State* lua, int instructions);

void OpenSandbox(lua_State* lua);

// Pops a value, which scripts see as this global from now on.
void SetSandboxGlobal(lua_State* lua, const char* name);
void PushWords(lua_State* lua, std::span<const std::string_view> words);
// Once, of the library that has just run; nil where it has registered none of that name.
void PushWantedFunction(lua_State* lua);

}  // namespace eddy::server
