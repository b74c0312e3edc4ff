// The state of a node in Redis's words: INFO and CONFIG GET, for the clients and dashboards that
// look there.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/api/redis/resp_clients.h"
#include "wire/hello.h"

namespace eddy::server {

// The Redis whose protocol and commands this door follows; clients choose by it what to send.
inline constexpr std::string_view kRespRedisVersion = "7.4.0";

struct RespInfoFacts {
  const wire::NodeStatus& status;
  const RespClients& clients;
  RespPort port;  // on which the client asks
  const RespKeyspace::Counts& keys;
  double share = 1;             // of the keys of database 0 that this port answers for
  bool is_healthy = true;       // see server/api/redis/resp_health.h
  bool is_sentinel = false;     // the client takes this node for a Sentinel
  uint32_t database = 0;        // that the client has selected
  uint8_t replicas = 0;         // of that one, as in Front::AvailableReplicasOf
  uint64_t database_bytes = 0;  // of that one, if it has a size limit
};

// The sections named. `all` and `everything` name them all; `default`, or no name, all but those
// with a line for each command.
std::string RespInfoText(const RespInfoFacts& facts, std::span<const std::string_view> sections);

}  // namespace eddy::server
