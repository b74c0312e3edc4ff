// EVAL, EVALSHA and FCALL, as commands of a program (server/api/redis/programs/resp_program.h).
// There they have their source with them, since the node that runs the program may not know it.
// Only a long script that has run before is named by its SHA-1, and is sent again whole if that
// node lacks it.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "server/api/redis/lua/lua.h"
#include "server/api/redis/programs/resp_scripts.h"
#include "server/api/redis/resp_call.h"

namespace eddy::server {

// The error is a reply, with its code.
[[nodiscard]] Result<std::string> RespPackScript(const RespCall& call);
// The same command with the source in place of the name.
std::string RespInlineScript(std::string_view packed, const RespCachedScript& script);
// Of the words that were packed, from which it borrows. For EVALSHA the source is the name.
LuaScript RespScriptIn(const RespCommand& command, std::span<const std::string_view> words);

}  // namespace eddy::server
