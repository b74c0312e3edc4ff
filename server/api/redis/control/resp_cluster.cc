#include "server/api/redis/control/resp_cluster.h"

#include <algorithm>
#include <array>
#include <map>
#include <span>

#include <fmt/format.h>

#include "ring/partition.h"
#include "ring/token.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_health.h"

namespace eddy::server {

namespace {

std::vector<ring::MemberIndex> NodesOf(const ring::Layout& layout, ring::PartitionId partition,
                                       const std::vector<bool>& reachable, NodeId self,
                                       size_t replicas) {
  std::vector<ring::MemberIndex> nodes;
  for (const ring::MemberIndex member : layout.PreferenceList(partition, replicas)) {
    if (reachable[member.value]) nodes.push_back(member);
  }
  if (!nodes.empty()) return nodes;
  for (const ring::MemberIndex member : layout.Walk(partition)) {
    if (reachable[member.value]) return {member};
  }
  return {layout.IndexOf(self).value_or(layout.OwnerOf(partition))};
}

// Makes the first reachable node without a penalty the master, if it is among the `nodes`, or if
// they list only a master.
void PreferHealthyMaster(std::span<const ring::MemberIndex> walk,
                         const std::vector<bool>& reachable, const RespPenalised& penalised,
                         std::vector<ring::MemberIndex>* nodes) {
  const auto is_healthy = [&](ring::MemberIndex member) {
    return reachable[member.value] && !penalised.contains(member);
  };
  if (const auto replica = std::ranges::find_if(*nodes, is_healthy); replica != nodes->end()) {
    std::rotate(nodes->begin(), replica, replica + 1);
  } else if (const auto next = std::ranges::find_if(walk, is_healthy);
             nodes->size() == 1 && next != walk.end()) {
    nodes->front() = *next;
  }
}

RespPenalised PenalisedMembersOf(const RespCall& call) {
  const ring::Layout& layout = call.front.layout();
  RespPenalised penalised;
  for (const ring::Member& member : layout.members()) {
    if (call.front.HasGivenUpKeys(member.id)) penalised.insert(*layout.IndexOf(member.id));
  }
  return penalised;
}

struct RespShard {
  std::vector<ring::MemberIndex> nodes;  // of its first range; every node serves every slot
  std::vector<ring::SlotRange> slots;
};

// By master.
std::map<ring::MemberIndex, RespShard> Shards(const std::vector<RespSlotRange>& ranges) {
  std::map<ring::MemberIndex, RespShard> shards;
  for (const RespSlotRange& range : ranges) {
    RespShard& shard =
        shards.try_emplace(range.nodes.front(), RespShard{range.nodes, {}}).first->second;
    shard.slots.push_back({range.first, range.last});
  }
  return shards;
}

// Where the client reaches a member. The status has what the member announces, the layout does not.
const ring::Doors& ClientPortsOf(const ring::Member& member, const wire::NodeStatus& status) {
  const auto found = std::ranges::find(status.members, member.id, &wire::MemberStatus::id);
  return found != status.members.end() ? found->doors : member.doors;
}

wire::NodeStatus StatusForCaller(const RespCall& call) {
  return call.front.StatusFor(call.options.peer_address);
}

// A node as a cluster client knows it in one role.
struct RespEndpoint {
  std::string host;
  uint16_t port = 0;
  std::string id;
};

RespEndpoint EndpointOf(const ring::Member& member, const wire::NodeStatus& status,
                        bool is_master) {
  const ring::Doors& ports = ClientPortsOf(member, status);
  RespEndpoint endpoint{.host = ports.host, .port = ports.resp, .id = RespNodeId(member.id)};
  if (ports.shard != 0 && is_master) endpoint.port = ports.shard;
  if (ports.shard != 0 && !is_master) endpoint.id.back() = '1';
  return endpoint;
}

std::string SlotsText(const ring::SlotRange& range) {
  return range.first == range.last ? fmt::format("{}", range.first)
                                   : fmt::format("{}-{}", range.first, range.last);
}

struct RespRing {
  const ring::Layout& layout;
  wire::NodeStatus status;
  std::vector<RespSlotRange> ranges;
};

// node-redis has one connection a node, for masters or for replicas, and closes it when it finds
// the node to be the other, too.
bool KnowsOneRoleANode(const RespClient& client) {
  return client.library_name.starts_with("node-redis");
}

RespRing LookAtRing(const RespCall& call) {
  RespRing ring{call.front.layout(), StatusForCaller(call), {}};
  const size_t nodes = KnowsOneRoleANode(call.client) ? 1 : call.options.replicas;
  ring.ranges = RespSlotRanges(ring.layout, ring.status, nodes, PenalisedMembersOf(call));
  return ring;
}

bool ServesSlots(const RespCall& call) { return RespUnhealthyText(&call.front, 0).empty(); }

// False: the call has been answered with an error, on which cluster clients ask another node.
bool MayListSlots(const RespCall& call) {
  const std::string refusal = RespUnhealthyText(&call.front, 0);
  if (refusal.empty()) return true;
  // redis-py 4.3 removes the code, then looks for it in the rest, and otherwise gives up.
  call.Error(refusal.starts_with("CLUSTERDOWN") ? refusal + " (CLUSTERDOWN)" : refusal);
  return false;
}

// Each partition with the first of its walk that is not this node.
std::vector<RespSlotRange> SlotRangesOfOthers(const ring::Layout& layout, NodeId self) {
  std::vector<RespSlotRange> ranges;
  for (uint32_t number = 0; number < layout.partition_count(); ++number) {
    const ring::PartitionId partition{number};
    const ring::SlotRange slots = ring::SlotsOf(partition, layout.partition_bits());
    const auto walk = layout.Walk(partition);
    const auto other = std::ranges::find_if(
        walk, [&](ring::MemberIndex member) { return layout.member(member).id != self; });
    if (other != walk.end()) ranges.push_back({slots.first, slots.last, {*other}});
  }
  return ranges;
}

}  // namespace

std::vector<bool> RespReachable(const ring::Layout& layout, const wire::NodeStatus& status) {
  std::vector<bool> reachable(layout.members().size(), false);
  for (const wire::MemberStatus& member : status.members) {
    const auto index = layout.IndexOf(member.id);
    if (!index || member.doors.resp == 0) continue;
    reachable[index->value] = member.reachable || member.id == status.node;
  }
  return reachable;
}

std::vector<RespSlotRange> RespSlotRanges(const ring::Layout& layout,
                                          const wire::NodeStatus& status, size_t replicas,
                                          const RespPenalised& penalised) {
  const std::vector<bool> reachable = RespReachable(layout, status);
  std::vector<RespSlotRange> ranges;
  const auto add = [&ranges](RespSlotRange range) {
    if (!ranges.empty() && ranges.back().nodes == range.nodes) {
      ranges.back().last = range.last;
    } else {
      ranges.push_back(std::move(range));
    }
  };
  RespPenalised without_slot = penalised;
  for (uint32_t number = 0; number < layout.partition_count(); ++number) {
    const ring::PartitionId partition{number};
    ring::SlotRange slots = ring::SlotsOf(partition, layout.partition_bits());
    auto nodes = NodesOf(layout, partition, reachable, status.node, replicas);
    if (without_slot.erase(nodes.front()) > 0) {
      add({slots.first, slots.first, nodes});
      ++slots.first;
    }
    if (penalised.contains(nodes.front()))
      PreferHealthyMaster(layout.Walk(partition), reachable, penalised, &nodes);
    if (slots.first <= slots.last) add({slots.first, slots.last, std::move(nodes)});
  }
  return ranges;
}

std::vector<ring::SlotRange> RespOwnSlots(const ring::Layout& layout,
                                          const wire::NodeStatus& status) {
  std::vector<ring::SlotRange> own;
  for (const RespSlotRange& range : RespSlotRanges(layout, status, 1)) {
    if (layout.member(range.nodes.front()).id == status.node)
      own.push_back({range.first, range.last});
  }
  return own;
}

std::string RespNodeId(NodeId id) { return id.ToHex() + "00000000"; }

std::string RespClusterNodesText(const ring::Layout& layout, const wire::NodeStatus& status,
                                 size_t replicas, bool is_healthy, const RespPenalised& penalised) {
  const std::vector<bool> reachable = RespReachable(layout, status);
  const std::vector<RespSlotRange> ranges =
      is_healthy ? RespSlotRanges(layout, status, replicas, penalised)
                 : SlotRangesOfOthers(layout, status.node);
  std::vector<std::string> slots(layout.members().size());
  for (size_t index = 0; index < slots.size(); ++index) {
    // As one master has them: neighbouring ranges are one, whatever their replicas.
    std::vector<ring::SlotRange> own;
    for (const RespSlotRange& range : ranges) {
      if (range.nodes.front().value != index) continue;
      if (!own.empty() && own.back().last + 1 == range.first) {
        own.back().last = range.last;
      } else {
        own.push_back({range.first, range.last});
      }
    }
    for (const ring::SlotRange& range : own) slots[index] += " " + SlotsText(range);
  }
  std::string text;
  for (size_t index = 0; index < slots.size(); ++index) {
    const ring::Member& member = layout.members()[index];
    const RespEndpoint master = EndpointOf(member, status, true);
    if (master.port == 0 && slots[index].empty()) continue;
    text +=
        fmt::format("{} {}:{}@{} {}master{} - 0 0 {} {}{}\n", RespNodeId(member.id), master.host,
                    master.port, member.doors.peer, member.id == status.node ? "myself," : "",
                    reachable[index] ? "" : ",fail", layout.version(),
                    reachable[index] ? "connected" : "disconnected", slots[index]);
  }
  return text;
}

std::string RespClusterInfoText(const ring::Layout& layout, const wire::NodeStatus& status,
                                size_t replicas, bool is_healthy) {
  const std::vector<bool> reachable = RespReachable(layout, status);
  const auto ranges = RespSlotRanges(layout, status, replicas);
  std::vector<bool> is_master(layout.members().size(), false);
  for (const RespSlotRange& range : ranges) is_master[range.nodes.front().value] = true;
  const auto known = std::ranges::count_if(layout.members(), [&](const ring::Member& member) {
    return ClientPortsOf(member, status).resp != 0;
  });
  // What a client asks here is whether it may go on: that is for the node to say.
  return fmt::format(
      "cluster_enabled:1\r\ncluster_state:{}\r\ncluster_slots_assigned:{}\r\n"
      "cluster_slots_ok:{}\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:{}\r\n"
      "cluster_known_nodes:{}\r\ncluster_size:{}\r\ncluster_current_epoch:{}\r\n"
      "cluster_my_epoch:{}\r\ncluster_nodes_reachable:{}\r\n",
      is_healthy ? "ok" : "fail", ring::kSlots, is_healthy ? ring::kSlots : 0,
      is_healthy ? 0 : ring::kSlots, known, std::ranges::count(is_master, true), layout.version(),
      layout.version(), std::ranges::count(reachable, true));
}

static void RespRunClusterSlots(const RespCall& call) {
  if (!MayListSlots(call)) return;
  const RespRing ring = LookAtRing(call);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(ring.ranges.size());
  for (const RespSlotRange& range : ring.ranges) {
    writer.Array(2 + range.nodes.size());
    writer.Integer(range.first);
    writer.Integer(range.last);
    for (const ring::MemberIndex index : range.nodes) {
      const RespEndpoint node =
          EndpointOf(ring.layout.member(index), ring.status, index == range.nodes.front());
      writer.Array(4);
      writer.Bulk(node.host);
      writer.Integer(node.port);
      writer.Bulk(node.id);
      writer.Array(0);
    }
  }
}

static void RespRunClusterShards(const RespCall& call) {
  if (!MayListSlots(call)) return;
  const RespRing ring = LookAtRing(call);
  const auto shards = Shards(ring.ranges);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(shards.size());
  for (const auto& [master, shard] : shards) {
    const auto& [nodes, slots] = shard;
    writer.Map(2);
    writer.Bulk("slots");
    writer.Array(2 * slots.size());
    for (const ring::SlotRange& range : slots) {
      writer.Integer(range.first);
      writer.Integer(range.last);
    }
    writer.Bulk("nodes");
    writer.Array(nodes.size());
    for (const ring::MemberIndex index : nodes) {
      const RespEndpoint node = EndpointOf(ring.layout.member(index), ring.status, index == master);
      writer.Map(7);
      writer.Bulk("id");
      writer.Bulk(node.id);
      writer.Bulk("port");
      writer.Integer(node.port);
      writer.Bulk("ip");
      writer.Bulk(node.host);
      writer.Bulk("endpoint");
      writer.Bulk(node.host);
      writer.Bulk("role");
      writer.Bulk(index == master ? "master" : "replica");
      writer.Bulk("replication-offset");
      writer.Integer(0);
      writer.Bulk("health");
      writer.Bulk("online");
    }
  }
}

static void RespRunClusterNodes(const RespCall& call) {
  call.pipeline.Answer().Verbatim(RespClusterNodesText(call.front.layout(), StatusForCaller(call),
                                                       call.options.replicas, ServesSlots(call),
                                                       PenalisedMembersOf(call)));
}

static void RespRunClusterInfo(const RespCall& call) {
  call.pipeline.Answer().Verbatim(RespClusterInfoText(call.front.layout(), StatusForCaller(call),
                                                      call.options.replicas, ServesSlots(call)));
}

static void RespRunClusterMyId(const RespCall& call) {
  call.pipeline.Answer().Bulk(RespNodeId(call.front.Status().node));
}

static void RespRunClusterKeySlot(const RespCall& call) {
  call.pipeline.Answer().Integer(ring::SlotOf(call.arguments[2]));
}

std::span<const RespCommand> RespClusterCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"CLUSTER", -2, kNoFlags, kNoKeys, nullptr, "cluster", "3.0.0",
       "Describes the ring in Redis Cluster's formats."},
      {"CLUSTER|INFO", 2, kDoor, kNoKeys, RespRunClusterInfo, "cluster", "3.0.0",
       "Returns the state of the cluster."},
      {"CLUSTER|KEYSLOT", 3, kDoor, kNoKeys, RespRunClusterKeySlot, "cluster", "3.0.0",
       "Returns the hash slot of a key."},
      {"CLUSTER|MYID", 2, kDoor, kNoKeys, RespRunClusterMyId, "cluster", "3.0.0",
       "Returns the id of this node."},
      {"CLUSTER|MYSHARDID", 2, kDoor, kNoKeys, RespRunClusterMyId, "cluster", "7.2.0",
       "Returns the id of this node, because every node is the master of a shard."},
      {"CLUSTER|NODES", 2, kDoor, kNoKeys, RespRunClusterNodes, "cluster", "3.0.0",
       "Lists the nodes and the hash slots that each leads."},
      {"CLUSTER|SHARDS", 2, kDoor, kNoKeys, RespRunClusterShards, "cluster", "7.0.0",
       "Lists the hash slots, grouped by their replicas."},
      {"CLUSTER|SLOTS", 2, kDoor, kNoKeys, RespRunClusterSlots, "cluster", "3.0.0",
       "Lists the replicas of each range of hash slots."},
  });
  return kCommands;
}

}  // namespace eddy::server
