// One command on its way to its handler, and what handlers share. A handler checks its arguments,
// then either answers at once or gives the pipeline operations to run; it keeps nothing of the
// call.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/text/text.h"
#include "model/types/run.h"
#include "model/types/structures/number.h"
#include "server/api/front.h"
#include "server/api/redis/connection/resp_pipeline.h"
#include "server/api/redis/connection/resp_session.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_command.h"
#include "wire/client_message.h"

namespace eddy::server {

struct RespCall {
  const RespCommand& command;
  // The name first. Borrowed from the input.
  std::span<const std::string_view> arguments;
  Front& front;
  RespPipeline& pipeline;
  RespClient& client;
  RespClients& clients;
  const RespOptions& options;

  void Ok() const { pipeline.Answer().Simple("OK"); }
  // `text` begins with its code: "ERR ...".
  void Error(std::string_view text) const { pipeline.Answer().Error(text); }
  void SyntaxError() const { Error("ERR syntax error"); }
  void WrongArity() const;
  // A read of a key of the client's database.
  wire::ClientRequest Request(std::string_view key) const;
};

// Of a write that went well.
inline void RespRenderOk(const wire::ClientReply&, RespWriter* writer) { writer->Simple("OK"); }

inline constexpr std::string_view kRespCrossSlot =
    "CROSSSLOT Keys in request don't hash to the same slot: give them a {tag} in common, or use "
    "the standalone port (6379) or a database from 1 on, where all keys share one hash slot";
inline constexpr std::string_view kRespNoScript = "NOSCRIPT No matching script. Please use EVAL.";
inline constexpr std::string_view kRespNoAuthority = "ERR this port has no users";

}  // namespace eddy::server
