// Commands of Redis 6 to 8, of its modules and of Valkey that Eddy does not have. An ACL rule may
// name them, so that users can be copied from Redis, while a misspelt command is still refused.
#pragma once

#include <string_view>

namespace eddy::server {

// `name` is "lolwut" or "memory|doctor", in any case. A pure function.
bool IsOtherRedisCommand(std::string_view name);

}  // namespace eddy::server
