// DUMP and RESTORE in Redis's format. Only the client's node converts: between nodes a key travels
// in Eddy's own formats.
#pragma once

#include <optional>

#include "model/rdb/file.h"
#include "wire/client_message.h"

namespace eddy::server {

struct RespCall;
void RespRunDump(const RespCall& call);
void RespRunRestore(const RespCall& call);

// The value and the expiry in a reply to EDDY.DUMP; nullopt: there is no such key.
std::optional<rdb::Key> RespDumpedKey(const wire::ClientReply& reply);

}  // namespace eddy::server
