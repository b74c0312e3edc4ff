// What Eddy needs of Lua 5.1 beyond its public interface. The linker redirects a few calls between
// Lua's own object files to lua_internals.cc (see CMakeLists.txt), which alone knows the layout of
// Lua's structures. tests/server/api/redis/lua fails if the library is built differently.
#pragma once

#include <bitset>

#include "server/api/redis/lua/lua_limits.h"
#include "server/api/redis/lua/lua_sandbox.h"

struct Table;  // Lua's

namespace eddy::server {

// What belongs to one Lua and all its coroutines. Every Lua in the program must have one, as the
// data of LuaLimits::Allocate.
struct LuaContext : LuaLimits {
  using LuaLimits::LuaLimits;
  static LuaContext& Of(lua_State* lua);

  LuaRun run;
  // A large table, while a key is being added to it.
  const Table* growing = nullptr;
  // By the hash of their ends: set once two long strings have had the same.
  std::bitset<4096> similar_strings;
};

// Unwinds to the innermost protected call without running an error handler or allocating. Returns
// if this coroutine is in no protected call, because Lua would then end the process.
void RaiseLuaStop(lua_State* lua);

// Ends the process unless the library's structures are laid out as expected.
void CheckLuaLayout(lua_State* lua);

}  // namespace eddy::server
