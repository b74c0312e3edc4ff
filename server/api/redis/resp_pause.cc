#include "server/api/redis/resp_pause.h"

#include <algorithm>

#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_clients.h"
#include "server/net/session.h"

namespace eddy::server {

void RespPause::Begin(MonotonicTime until, bool holds_reads) {
  until_ = std::max(until_.value_or(until), until);
  holds_reads_ = holds_reads_ || holds_reads;
}

void RespPause::End(const std::map<uint64_t, RespClient*>& clients) {
  *this = {};
  for (const auto& [id, client] : clients) client->outlet->Wake();
}

bool RespPause::Holds(const RespCommand& command) const {
  const auto has = [&](RespCommand::Flag flag) { return (command.flags & flag) != 0; };
  // Unlike in Redis, an operator can log in and end a pause of all commands.
  if (has(RespCommand::kNoAuth) || command.name == "CLIENT|UNPAUSE") return false;
  const bool may_write = has(RespCommand::kWrite) || command.name == "EXEC" ||
                         command.name.ends_with("PUBLISH") ||
                         (RespIsScript(command) && !has(RespCommand::kReadOnly));
  return holds_reads_ || may_write;
}

}  // namespace eddy::server
