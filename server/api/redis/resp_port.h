// The ports that speak the Redis protocol. Clients decide at connect time whether a server is
// a cluster, so each port presents the same nodes in its own way (docs/develop/redis.md).
#pragma once

#include <cstdint>
#include <string_view>

#include "node/routing/bucket.h"

namespace eddy::server {

enum class RespPort : uint8_t {
  kCluster,     // [doors] resp: a Redis Cluster in which every node answers for all keys
  kShard,       // the same, but SCAN and its kin cover only the slots that this node is master of
  kStandalone,  // one Redis server, whose database 0 is a colocated bucket of its own
  kSentinel,    // only a Sentinel, without keys or the messages of applications
};

// As INFO and HELLO name it.
constexpr std::string_view RespModeOf(RespPort port) {
  if (port == RespPort::kSentinel) return "sentinel";
  return port == RespPort::kStandalone ? "standalone" : "cluster";
}

// The database that SELECT `index` means on this port. Requires an index below kRedisDatabases.
constexpr uint32_t RespDatabaseAt(RespPort port, int64_t index) {
  return port == RespPort::kStandalone && index == 0 ? node::BucketTable::kStandaloneDatabase
                                                     : static_cast<uint32_t>(index);
}

// The number by which clients know a database.
constexpr uint32_t RespIndexOf(uint32_t database) {
  return database == node::BucketTable::kStandaloneDatabase ? 0 : database;
}

}  // namespace eddy::server
