// Checks before functions of Lua's own libraries.
#include <cmath>
#include <string_view>

#include "server/api/redis/lua/lua_libraries.h"
#include "server/api/redis/lua/lua_sandbox.h"

namespace eddy::server {

namespace {

int CallGuarded(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

// Its count of results overflows (CVE-2025-46817).
int GuardUnpack(lua_State* lua) {
  constexpr lua_Number kIndexMax = 1 << 29;
  const lua_Number first = luaL_optnumber(lua, 2, 1);
  const lua_Number last = luaL_optnumber(lua, 3, static_cast<lua_Number>(lua_objlen(lua, 1)));
  if (std::abs(first) < kIndexMax && std::abs(last) < kIndexMax) return CallGuarded(lua);
  return first > last ? 0 : luaL_error(lua, "too many results to unpack");
}

// No limit of memory ends the repetition of nothing.
int GuardRepeat(lua_State* lua) {
  luaL_checkstring(lua, 1);
  if (lua_objlen(lua, 1) > 0) return CallGuarded(lua);
  lua_settop(lua, 1);
  return 1;
}

// The collector's settings would outlast the script.
int GuardCollect(lua_State* lua) {
  const std::string_view option = luaL_optstring(lua, 1, "collect");
  if (option == "stop" || option.starts_with("set")) LuaRun::Of(lua).leaves_traces = true;
  return CallGuarded(lua);
}

// Pushes the table behind the first argument, if that is a facade (lua_sandbox.h).
bool PushBehindFacade(lua_State* lua) { return luaL_getmetafield(lua, 1, "__behind") != 0; }

// For functions that read a table and never hand it out.
int ReadBehindFacade(lua_State* lua) {
  if (PushBehindFacade(lua)) lua_replace(lua, 1);
  return CallGuarded(lua);
}

// Its upvalues are `next` without and with the guard, which other tables need not pay for.
int PairsBehindFacade(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(PushBehindFacade(lua) ? 2 : 1));
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

}  // namespace

void GuardLuaLibraries(lua_State* lua) {
  const auto guard = [&](const char* library, const char* name, lua_CFunction check) {
    lua_getglobal(lua, library);
    lua_getfield(lua, -1, name);
    lua_pushcclosure(lua, check, 1);
    lua_setfield(lua, -2, name);
    lua_pop(lua, 1);
  };
  guard("_G", "unpack", GuardUnpack);
  guard("string", "rep", GuardRepeat);
  guard("_G", "collectgarbage", GuardCollect);
  guard("_G", "rawget", ReadBehindFacade);
  guard("table", "foreach", ReadBehindFacade);
  lua_getglobal(lua, "next");
  guard("_G", "next", ReadBehindFacade);
  lua_getglobal(lua, "next");
  lua_pushcclosure(lua, PairsBehindFacade, 2);
  lua_setglobal(lua, "pairs");
}

}  // namespace eddy::server
