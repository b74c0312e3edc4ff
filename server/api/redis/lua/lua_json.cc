// The library `cjson`: Lua CJSON, which Redis has too, so that scripts get the same bytes. It takes
// its memory beside Lua's and keeps its settings, so each function has a guard.
#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <span>
#include <string_view>

#include "server/api/redis/lua/lua_internals.h"
#include "server/api/redis/lua/lua_libraries.h"
#include "server/api/redis/lua/lua_sandbox.h"

extern "C" int luaopen_cjson(lua_State* lua);  // NOLINT(readability-identifier-naming)

namespace eddy::server {

namespace {

// The library's default. It recurses so deep on the node's stack.
constexpr int kJsonDepthMax = 1000;
constexpr size_t kJsonKeptBytesMax = size_t{1} << 20;

int CallJson(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

// How many nulls the library writes for the holes of a table whose keys are all indexes.
lua_Number JsonNulls(const LuaRun& run, lua_Number values, lua_Number last_index) {
  const bool too_sparse = run.json_sparse_ratio > 0 && last_index > run.json_sparse_safe &&
                          last_index > values * run.json_sparse_ratio;
  return too_sparse ? 0 : last_index - values;
}

// Of the value on top.
// NOLINTNEXTLINE(misc-no-recursion): as deep as kJsonDepthMax.
void MeasureJson(lua_State* lua, int depth, CopyBudget* budget) {
  if (!budget->Take(lua, -1)) luaL_error(lua, "Cannot serialise, too large");
  if (!lua_istable(lua, -1)) return;
  if (depth > kJsonDepthMax) luaL_error(lua, "Cannot serialise, excessive nesting (%d)", depth);
  luaL_checkstack(lua, 2, "too deep");
  bool is_array = true;
  lua_Number values = 0;
  lua_Number last_index = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), ++values) {
    const int key_type = lua_type(lua, -2);
    if (key_type == LUA_TSTRING) budget->Take(lua, -2);
    const lua_Number key = key_type == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    is_array = is_array && key >= 1 && key == std::floor(key);
    last_index = std::max(last_index, key);
    MeasureJson(lua, depth + 1, budget);
  }
  if (!is_array) return;
  const lua_Number nulls = std::min(JsonNulls(LuaRun::Of(lua), values, last_index), 0x1p32);
  if (!budget->TakeBytes(static_cast<size_t>(nulls) * std::string_view("null,").size())) {
    luaL_error(lua, "Cannot serialise, too large");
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

// The library leaks its buffer if an error other than its own passes through it.
int DecodeJson(lua_State* lua) {
  const std::string_view text = LuaTextAt(lua, 1);
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  LuaLimits& limits = LuaContext::Of(lua);
  // A Lua whose run was stopped is closed, so nothing reads the overwritten string.
  limits.set_parser_input(std::span(const_cast<char*>(text.data()), text.size()));
  const int failed = lua_pcall(lua, lua_gettop(lua) - 1, 1, 0);
  limits.set_parser_input(std::nullopt);
  if (limits.passed()) limits.CheckTime(lua);
  return failed != 0 ? lua_error(lua) : 1;
}

// The library answers with all three settings.
int SetJsonSparseArrays(lua_State* lua) {
  LuaRun& run = LuaRun::Of(lua);
  if (lua_gettop(lua) > 0) run.leaves_traces = true;
  // It may take the ratio and then refuse the third argument.
  for (int index = 2; index <= 3; ++index) {
    luaL_argcheck(lua, static_cast<int>(luaL_optinteger(lua, index, 0)) >= 0, index,
                  "expected integer between 0 and 2147483647");
  }
  const int results = CallJson(lua);
  run.json_sparse_ratio = lua_tonumber(lua, 2);
  run.json_sparse_safe = lua_tonumber(lua, 3);
  return results;
}

// Its one argument is a word, a boolean or a number from 1 to `Most`.
template <int Most>
int SetJson(lua_State* lua) {
  if (lua_gettop(lua) > 0) {
    const lua_Number number = lua_isnumber(lua, 1) != 0 ? lua_tonumber(lua, 1) : 1;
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
    {"encode_sparse_array", SetJsonSparseArrays},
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
