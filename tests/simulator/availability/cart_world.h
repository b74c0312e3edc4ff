// `eddy-sim --carts`: up to twelve nodes are split into sides, twice, while a client at every node
// adds to carts with SADD, PFADD, HSET, HINCRBY, ZADD, ZINCRBY and the clients' `update`. Before
// that, each cart is absent, small, large, expiring, expired or of another type. It checks:
//
//   taken    once the nodes have noticed the split, every addition on a side of W nodes succeeds
//   honest   on a side without a primary replica, reads and removals of a collection are refused,
//            and the reply of an addition says that no primary replica answered
//   kept     after the healing, a cart has every acknowledged addition, and each counts once
//   unseen   its type and expiry are as before, and nothing that had expired is back
#pragma once

#include "tests/simulator/cluster.h"

namespace eddy::sim {

Report RunCartWorld(const RunOptions& options);

}  // namespace eddy::sim
