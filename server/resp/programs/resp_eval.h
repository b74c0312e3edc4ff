// EVAL, EVALSHA and FCALL, as commands of a program (server/resp/programs/resp_program.h). There
// they have their source with them, since the node that runs the program may know none, or another
// one.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "server/resp/resp_call.h"
#include "server/script/lua.h"

namespace eddy::server {

// The error is a reply, with its code.
[[nodiscard]] Result<std::string> RespPackScript(const RespCall& call);
// Of the words that were packed, from which it borrows.
LuaScript RespScriptIn(const RespCommand& command, std::span<const std::string_view> words);

}  // namespace eddy::server
