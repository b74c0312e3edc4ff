// Checks before functions of Lua's own libraries.
#include <cmath>

#include "server/script/lua_libraries.h"
#include "server/script/lua_sandbox.h"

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

// By the function that is its upvalue, or by `<` where that is nil.
int CompareInTime(lua_State* lua) {
  KeepToLuaTime(lua);
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
  }
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 2, 1);
  return 1;
}

// It runs no instruction unless it compares by a function in Lua.
int GuardSort(lua_State* lua) {
  lua_settop(lua, 2);
  if (lua_isnil(lua, 2) || lua_iscfunction(lua, 2) != 0) lua_pushcclosure(lua, CompareInTime, 1);
  return CallGuarded(lua);
}

// No limit of memory ends the repetition of nothing.
int GuardRepeat(lua_State* lua) {
  luaL_checkstring(lua, 1);
  if (lua_objlen(lua, 1) > 0) return CallGuarded(lua);
  lua_settop(lua, 1);
  return 1;
}

// It moves every index from the position on, however far below the first.
int GuardInsert(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) != 3 || static_cast<int>(luaL_checkinteger(lua, 2)) >= 0, 2,
                "position out of bounds");
  return CallGuarded(lua);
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
  guard("table", "insert", GuardInsert);
  guard("string", "rep", GuardRepeat);
  guard("table", "sort", GuardSort);
}

}  // namespace eddy::server
