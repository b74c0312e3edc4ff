// The conditional write of MOVE, which COPY shares. Loop thread only.
#pragma once

#include <cstdint>
#include <string>

#include "server/api/redis/programs/resp_steps.h"

namespace eddy::server {

// Gives the key the contents of an EDDY.DUMP. The result is kRespBatchAborted if it exists.
Future<wire::ClientReply> RespCreateIfAbsent(RespSteps::Way* way, uint32_t database,
                                             std::string key, const wire::ClientReply& dump);

}  // namespace eddy::server
