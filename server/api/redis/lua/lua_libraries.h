// The libraries that Redis gives its scripts, each in a file of its own. Each function makes or
// changes globals, after Lua's own libraries were opened.
#pragma once

#include "server/api/redis/lua/lua_values.h"

namespace eddy::server {

void OpenLuaBit(lua_State* lua);
void OpenLuaJson(lua_State* lua);
void OpenLuaMessagePack(lua_State* lua);
void OpenLuaStruct(lua_State* lua);
// Replaces string.find, match, gmatch and gsub by functions that keep to a script's time.
void OpenLuaPatterns(lua_State* lua);
// Puts checks before those of Lua's own functions that some arguments crash or keep for ever, that
// leave traces, or that must see behind a facade.
void GuardLuaLibraries(lua_State* lua);

}  // namespace eddy::server
