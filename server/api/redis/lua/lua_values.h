// What the libraries of scripts share: texts on Lua's stack, and the limit on copies of its values.
// Errors are raised in Lua, which is built to unwind C++ frames.
#pragma once

// Not lua.hpp: this is the library that was built as C++.
#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

#include <cstddef>
#include <string_view>

#include "server/api/redis/lua/lua.h"

namespace eddy::server {

// Raises an error where there is neither a string nor a number.
inline std::string_view LuaTextAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

inline void PushLuaText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

// Replaces the value on top by {name = value}.
inline void WrapLuaValue(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

// Tables share what they hold, so a copy of one may be far larger than Lua's memory.
class CopyBudget {
 public:
  // False from the value on that is too much.
  bool Take(lua_State* lua, int index) {
    constexpr size_t kValueBytes = 32;
    return TakeBytes(kValueBytes +
                     (lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) : 0));
  }
  bool TakeBytes(size_t bytes) {
    bytes_ += bytes;
    return !spent();
  }
  size_t bytes() const { return bytes_; }
  bool spent() const { return bytes_ > LuaInterpreter::kMemoryBytesMax; }

 private:
  size_t bytes_ = 0;
};

}  // namespace eddy::server
