// Real nodes with in-memory stores, connected by a network without delay in which a test stops
// nodes, fills disks and cuts links. Time is virtual, and the layout never changes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/node.h"
#include "ring/layout.h"
#include "server/insight/verdict/health.h"
#include "storage/memory_engine.h"

namespace eddy::server {

class NodeNetwork {
 public:
  // Returns when all nodes are ready.
  NodeNetwork(ring::Layout layout, const node::BucketTable& buckets);

  void Stop(NodeId id);
  void FillDisk(NodeId id);
  void Cut(NodeId a, NodeId b);
  void Pass(Duration time);

  // Runs the network until the node has answered.
  wire::ClientReply Ask(NodeId id, wire::ClientRequest request);
  // What the members would report to eddyctl.
  std::vector<insight::NodeView> Views() const;

 private:
  struct Host {
    storage::MemoryEngine engine;
    std::unique_ptr<storage::TreeKeeper> trees;
    std::unique_ptr<storage::Store> store;
    std::unique_ptr<node::Node> node;
    bool is_stopped = false;
    bool is_full = false;
  };

  bool Connects(NodeId a, NodeId b) const;
  void Settle();
  // False: it had nothing to do.
  bool RunHost(NodeId id, Host* host);

  ring::Layout layout_;
  std::map<NodeId, Host> hosts_;
  std::set<std::pair<NodeId, NodeId>> cuts_;
  Now now_;
  uint64_t ticket_ = 0;
  std::optional<wire::ClientReply> reply_;  // to the last ticket
};

}  // namespace eddy::server
