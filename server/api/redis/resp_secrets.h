// Which words of a command may be passwords. SLOWLOG, MONITOR and error messages show
// kRespRedacted in their place. A pure function.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "server/api/redis/resp_command.h"

namespace eddy::server {

inline constexpr std::string_view kRespRedacted = "(redacted)";

// The index of the first word that may be secret; words.size() if there is none. `command` is null
// for words that name no command.
size_t RespSecretsFrom(const RespCommand* command, std::span<const std::string_view> words);

}  // namespace eddy::server
