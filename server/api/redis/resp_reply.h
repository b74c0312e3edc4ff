// What a command on a key answers (model/types/reply.h), said in RESP.
#pragma once

#include <string_view>

#include "server/api/redis/connection/resp_writer.h"

namespace eddy::server {

void RespWriteReply(std::string_view reply, RespWriter* writer);

}  // namespace eddy::server
