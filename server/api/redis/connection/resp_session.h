// The RESP door: what a Redis client on one connection sees. Plain and cluster clients, of RESP2
// and RESP3, talk to any node; docs/develop/redis.md says which commands there are, and where their
// meaning differs from Redis for want of a leader. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/api/front.h"
#include "server/api/redis/connection/resp_parser.h"
#include "server/api/redis/connection/resp_pipeline.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_port.h"
#include "server/net/session.h"

namespace eddy::server {

class Authority;

struct RespOptions {
  RespPort port = RespPort::kCluster;
  // Of this connection, as "host:port".
  std::string peer_address;
  std::string local_address;
  // How many replicas of a slot the CLUSTER replies name: the n of the bucket that holds RESP's
  // keys.
  uint8_t replicas = 3;
  // Shared by the connections of the door; borrowed. Null: this one believes to be alone.
  RespClients* clients = nullptr;
  // Who may do what; borrowed. Null: everybody everything.
  Authority* authority = nullptr;
  // For the transactions and subscriptions of all connections; borrowed. Null: no limit.
  MemoryAccount* state_memory = nullptr;
  // The largest command is what the connection must be able to buffer.
  RespParserLimits parser;
  RespPipelineLimits pipeline;
  // Of replies that one call of Consume may append before it yields to the socket.
  size_t output_bytes_max = 1024 * 1024;
  // The node refuses a put of a larger value.
  size_t value_bytes_max = SIZE_MAX;
};

std::unique_ptr<Session> MakeRespSession(Front* front, Outlet* outlet, RespOptions options);

}  // namespace eddy::server
