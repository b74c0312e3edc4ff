// What a node of a Redis Cluster says about where slots and keys are. Pure.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/address.h"

namespace eddy::tools {

using RedisSlots = std::bitset<16384>;

struct RedisNode {
  std::string id = {};
  client::Address address = {};
  bool is_self = false;
  std::string epoch = {};  // changes when the node takes a slot from another
  RedisSlots owned = {};
  // A node reports these two only for itself.
  RedisSlots importing = {};
  std::map<uint16_t, std::string> migrating = {};  // to the node with this id
};

// The reply to CLUSTER NODES from the node at `asked`, which stays the address of that node.
// `by_name` prefers announced host names, which certificates are issued for. Exactly one node
// is_self.
[[nodiscard]] Result<std::vector<RedisNode>> ParseRedisNodes(std::string_view text,
                                                             const client::Address& asked,
                                                             bool by_name);

struct RedisRedirect {
  client::Address address;
  bool needs_asking = false;  // the slot is being moved there
};

// Of an error such as "MOVED 3999 10.0.0.2:6379" from the node at `asked`; nullopt for other
// errors.
std::optional<RedisRedirect> ParseRedisRedirect(std::string_view error,
                                                const client::Address& asked);

}  // namespace eddy::tools
