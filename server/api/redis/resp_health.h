// What health checks learn on the Redis ports: PING, ROLE, INFO, HELLO and the CLUSTER commands all
// go by this verdict, so that clients and load balancers leave a node that cannot serve them.
#pragma once

#include <cstdint>
#include <string>

#include "node/routing/bucket.h"
#include "server/api/front.h"

namespace eddy::server {

// The error reply of a node that is starting or was removed; empty if it is ready.
inline std::string RespNotReadyText(Front* front) {
  const auto reason = front->WhyNotReady();
  return reason ? "LOADING this node is not ready: " + *reason : std::string();
}

// The error reply of a node that cannot serve this database; empty if it can.
inline std::string RespUnhealthyText(Front* front, uint32_t database) {
  std::string text = RespNotReadyText(front);
  if (text.empty() && !front->HasQuorum(node::BucketTable::RedisBucket(database))) {
    text =
        "CLUSTERDOWN this node cannot reach a quorum of the replicas, or their leader; try another "
        "node";
  }
  return text;
}

}  // namespace eddy::server
