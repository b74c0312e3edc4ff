// The names of all keys in one database of a Redis server or Redis Cluster. A key that exists
// throughout the scan is named at least once, even if its slot moves.
//
// SCAN promises that only for keys that stay on one node, so each page is requested together with
// the node's slots, and a pass over a node settles only the slots that it held at every page:
//
//   owned throughout                 done
//   owned, and still migrating       the importing node is scanned too, for keys that have left
//   anything else                    scanned again in the next round, on its owner of that time
//
// One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "client/address.h"
#include "tools/migrate/redis_client.h"
#include "tools/migrate/redis_cluster.h"
#include "tools/migrate/redis_servers.h"

namespace eddy::tools {

class RedisScan {
 public:
  struct Page {
    std::shared_ptr<RedisClient> server;  // that named the keys
    std::vector<std::string> names;
  };

  // Borrows the servers. `slots` are those of a cluster; nullopt scans the seed alone.
  RedisScan(RedisServers* servers, uint64_t database, const std::optional<RedisSlots>& slots);

  // A page may be empty; nullopt follows the last. Requires that no reply is outstanding.
  [[nodiscard]] Result<std::optional<Page>> Next();

  uint64_t database() const { return database_; }

 private:
  // One complete SCAN of one node.
  struct Pass {
    client::Address address;
    RedisSlots slots = {};  // that it can still settle
    // Set in a pass over an importing node: the node whose pass found the slots migrating.
    std::optional<client::Address> exporter = {};
    std::string owner_epoch = {};  // of the slots' owner, at the first page of its pass
    RedisSlots seen_migrating = {};
    std::string cursor = "0";
    // Kept for the whole pass, because a cursor means nothing to a restarted server.
    std::shared_ptr<RedisClient> server = {};
  };

  [[nodiscard]] Status PlanRound();
  [[nodiscard]] Status CheckSlots(Pass* pass, std::vector<std::string>* names);
  [[nodiscard]] Status EndOwnerPass(const Pass& pass, const std::vector<RedisNode>& nodes);
  [[nodiscard]] Status EndImporterPass(const Pass& pass);
  void Settle(const RedisSlots& slots);

  RedisServers& servers_;
  const uint64_t database_;
  const bool is_cluster_;
  RedisSlots unsettled_;
  int rounds_without_progress_ = 0;
  std::deque<Pass> passes_;  // of this round; the first is under way
};

}  // namespace eddy::tools
