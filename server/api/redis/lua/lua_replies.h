// RESP replies as Lua's values and the reverse, by Redis's rules.
#pragma once

#include <string_view>

#include "server/api/redis/connection/resp_writer.h"
#include "server/api/redis/lua/lua_values.h"

namespace eddy::server {

// Pushes the first value of `*reply`, as redis.call returns it, and takes it off there. False: it
// was an error, {err = text}.
bool PushReply(lua_State* lua, std::string_view* reply);
// What a script returns, which is on top of the stack. False: it is larger than a script's memory,
// as a table is that holds itself twice, and a part of it is written. Raises an error if the run
// is stopped meanwhile.
bool WriteLua(lua_State* lua, RespWriter* writer);

}  // namespace eddy::server
