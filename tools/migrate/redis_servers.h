// The connections to the Redis server that the user named and, in a Redis Cluster, to the nodes
// that it refers to. Every call requires that no reply is outstanding on any of them. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "client/address.h"
#include "tools/migrate/redis_client.h"
#include "tools/migrate/redis_cluster.h"

namespace eddy::tools {

class RedisServers {
 public:
  RedisServers(client::Address seed, RedisAccess access)
      : seed_(std::move(seed)), access_(std::move(access)) {}

  const client::Address& seed() const { return seed_; }

  // A connection on which the database is selected. One that the server has closed is replaced.
  [[nodiscard]] Result<std::shared_ptr<RedisClient>> At(const client::Address& address,
                                                        uint64_t database);
  // The cluster as the node at this address sees it.
  [[nodiscard]] Result<std::vector<RedisNode>> Nodes(const client::Address& address);
  // The same, from the reply to a CLUSTER NODES that the caller has sent.
  [[nodiscard]] Result<std::vector<RedisNode>> TakeNodes(RedisClient* server) const;
  // Runs a command on one key, starting at `address` and following MOVED and ASK. Any other refusal
  // is a reply of kind kError.
  [[nodiscard]] Result<RedisReply> Route(client::Address address, uint64_t database,
                                         std::string_view command, std::string_view key);
  // Gives the nodes a moment to agree. An error means that the import is to stop.
  [[nodiscard]] Status Pause() const;

 private:
  [[nodiscard]] Result<std::shared_ptr<RedisClient>> Connection(const client::Address& address);

  const client::Address seed_;
  const RedisAccess access_;
  std::map<client::Address, std::shared_ptr<RedisClient>> connections_;
};

}  // namespace eddy::tools
