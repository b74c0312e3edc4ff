// The parts of a node that its request and command classes share. Unlike an OpContext, which lives
// for one call, these live as long as the node.
#pragma once

#include <optional>

#include "base/random.h"
#include "node/cluster/view.h"
#include "node/operation.h"
#include "node/operations.h"
#include "node/quorum/actor_lease.h"
#include "node/routing/bucket.h"
#include "node/routing/topology.h"
#include "node/tombstones/fences.h"

namespace eddy::node {

class DatabaseLogs;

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

struct Services {
  Router& router;
  const NodeOptions& options;
  const BucketTable& buckets;
  const Topology& topology;
  const cluster::View& view;
  const bool& no_room;  // the store refuses writes that need room
  ActorLease& lease;
  Operations& operations;
  Fences& fences;
  DatabaseLogs& logs;
  Random& random;

  // Whether the command may delete by a clearing, which only a log can honour.
  bool MayClear(const Coordination& command) const {
    return command.logged && buckets.Find(command.bucket).keeps_log();
  }
};

}  // namespace eddy::node
