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
#include "node/routing/router.h"
#include "node/routing/topology.h"
#include "node/tombstones/fences.h"

namespace eddy::node {

class DatabaseLogs;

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
