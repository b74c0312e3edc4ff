// The ring as Redis Cluster tells it, so that a cluster client finds a replica of each key in one
// hop. Slots are the top 14 bits of the token, so a partition is a range of slots; the first
// replica that can be reached stands as its master, the others that can be reached as its replicas.
// This is a hint for clients and nothing more: any node takes any key, and nobody is ever told
// MOVED.
//
// A master is listed at its shard port if it has one, and a replica always at its Redis port.
// Clients allow one role for each address, so this also lets them see every node as a master.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "ring/layout.h"
#include "ring/partition.h"
#include "wire/hello.h"

namespace eddy::server {

struct RespSlotRange {
  uint16_t first;
  uint16_t last;
  // The master first; at least one.
  std::vector<ring::MemberIndex> nodes;
};

// Members that are slow or avoided. Each is announced as the master of a single slot, because
// clients find the nodes that they ask for keys and keyspace events among the masters.
using RespPenalised = std::set<ring::MemberIndex>;

// Covers every slot exactly once, in order; neighbours differ in their nodes. Where no replica of a
// partition can be reached, the next node of the walk stands in, and at last the node that tells.
std::vector<RespSlotRange> RespSlotRanges(const ring::Layout& layout,
                                          const wire::NodeStatus& status, size_t replicas,
                                          const RespPenalised& penalised = {});

// The slots that the node that tells is master of, in order. Penalties do not change them, so a
// scan of all masters finds each key once, however old the client's slot map is.
std::vector<ring::SlotRange> RespOwnSlots(const ring::Layout& layout,
                                          const wire::NodeStatus& status);

// Which of layout.members() can be reached from the node that tells, itself included, and have
// a Redis port for the client.
std::vector<bool> RespReachable(const ring::Layout& layout, const wire::NodeStatus& status);

// A node's id in the 40 hexadecimal digits that Redis Cluster has for one.
std::string RespNodeId(NodeId id);

// The text of CLUSTER NODES and of CLUSTER INFO. A node that is not healthy (resp_health.h) claims
// no slots, and lists them with the members that have them if it is the one that is cut off.
std::string RespClusterNodesText(const ring::Layout& layout, const wire::NodeStatus& status,
                                 size_t replicas, bool is_healthy = true,
                                 const RespPenalised& penalised = {});
std::string RespClusterInfoText(const ring::Layout& layout, const wire::NodeStatus& status,
                                size_t replicas, bool is_healthy = true);

}  // namespace eddy::server
