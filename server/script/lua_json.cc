// The library `cjson`: Lua CJSON, which Redis has too, so that scripts get the same bytes. It takes
// its memory beside Lua's and keeps its settings, so each function has a guard.
#include <array>
#include <cstdint>
#include <utility>

#include "server/script/lua_libraries.h"
#include "server/script/lua_sandbox.h"

extern "C" int luaopen_cjson(lua_State* lua);  // NOLINT(readability-identifier-naming)

namespace eddy::server {

namespace {

// The library's default. It recurses so deep on the node's stack.
constexpr int kJsonDepthMax = 1000;
// An array may have so many places for each of its values; the library writes null in the others.
constexpr int kJsonHolesMax = 10;
constexpr size_t kJsonKeptBytesMax = size_t{1} << 20;

int CallJson(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

// Of the value on top.
// NOLINTNEXTLINE(misc-no-recursion): as deep as kJsonDepthMax.
void MeasureJson(lua_State* lua, int depth, CopyBudget* budget) {
  if (!budget->Take(lua, -1)) luaL_error(lua, "Cannot serialise, too large");
  if (!lua_istable(lua, -1)) return;
  if (depth > kJsonDepthMax) luaL_error(lua, "Cannot serialise, excessive nesting (%d)", depth);
  KeepToLuaTime(lua);
  luaL_checkstack(lua, 2, "too deep");
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    if (lua_type(lua, -2) == LUA_TSTRING) budget->Take(lua, -2);
    MeasureJson(lua, depth + 1, budget);
  }
}

int EncodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  CopyBudget budget;
  MeasureJson(lua, 1, &budget);
  // The library keeps its buffer as large as it has become.
  if (budget.bytes() > kJsonKeptBytesMax) LuaRun::Of(lua).leaves_traces = true;
  return CallJson(lua);
}

// The library loses its copy of the text where Lua's memory ends while it reads. So what the values
// will take is reckoned before, and it reads without a limit.
int DecodeJson(lua_State* lua) {
  constexpr size_t kTableBytes = 64;
  constexpr size_t kEntryBytes = 48;
  LuaRun& run = LuaRun::Of(lua);
  size_t bytes = run.bytes;
  for (const char letter : LuaTextAt(lua, 1)) {
    const bool opens = letter == '[' || letter == '{';
    bytes += opens ? kTableBytes : letter == ',' || letter == ':' ? kEntryBytes : 1;
  }
  if (bytes > run.bytes_max) return luaL_error(lua, "Cannot decode, too large");
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  const size_t bytes_max = std::exchange(run.bytes_max, SIZE_MAX);
  const int failed = lua_pcall(lua, lua_gettop(lua) - 1, 1, 0);
  run.bytes_max = bytes_max;
  return failed != 0 ? lua_error(lua) : 1;
}

// Its numbers are 1 to `Most`.
template <int Most>
int SetJson(lua_State* lua) {
  for (int index = 1; index <= lua_gettop(lua); ++index) {
    const lua_Number number = lua_isnumber(lua, index) != 0 ? lua_tonumber(lua, index) : 1;
    if (!(number >= 1 && number <= Most)) {
      return luaL_error(lua, "expected integer between 1 and %d", Most);
    }
    LuaRun::Of(lua).leaves_traces = true;
  }
  return CallJson(lua);
}

// It changes no result, and without its buffer the library loses memory at an error.
int KeepJsonBuffer(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

constexpr auto kJsonGuards = std::to_array<luaL_Reg>({
    {"decode", DecodeJson},
    {"decode_invalid_numbers", SetJson<1>},
    {"decode_max_depth", SetJson<kJsonDepthMax>},
    {"encode", EncodeJson},
    {"encode_invalid_numbers", SetJson<1>},
    {"encode_keep_buffer", KeepJsonBuffer},
    {"encode_max_depth", SetJson<kJsonDepthMax>},
    {"encode_number_precision", SetJson<14>},
    {"encode_sparse_array", SetJson<kJsonHolesMax>},
});

}  // namespace

void OpenLuaJson(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  for (const luaL_Reg& guard : kJsonGuards) {
    lua_getfield(lua, -1, guard.name);
    lua_pushcclosure(lua, guard.func, 1);
    lua_setfield(lua, -2, guard.name);
  }
  // It would give a library without the guards.
  lua_pushnil(lua);
  lua_setfield(lua, -2, "new");
  lua_setglobal(lua, "cjson");
}

}  // namespace eddy::server
