// How the parts of a node submit requests of their own, and ask where a request would go.
#pragma once

#include <optional>

#include "node/operation.h"
#include "node/routing/topology.h"

namespace eddy::node {

class Router {
 public:
  // Serves a request of this node's own like one from a client, here or on another node.
  virtual void Coordinate(Now now, const Origin& origin, wire::ClientRequest&& request) = 0;
  // Lists keys from the replicas' records as they are.
  virtual void List(OpContext& context, const Origin& origin, wire::ClientRequest&& request) = 0;
  // The replica that runs the commands of a key. Nullopt: no replica is reachable.
  virtual std::optional<PeerIndex> LeaderOf(const Placement& placement) const = 0;
  // Where a request of this node's own clients goes at this moment.
  virtual Result<Topology::Placed> PlaceNow(const wire::ClientRequest& request) const = 0;

 protected:
  ~Router() = default;
};

}  // namespace eddy::node
