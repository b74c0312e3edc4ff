// Follows the Redis databases for as long as a client of this node keeps a cache, and passes on
// which keys have changed. It reads none of them: each owner notes a change, so a client that has
// read the old value again from the others is told again. Loop thread only.
#pragma once

#include <cstdint>
#include <vector>

#include "base/time.h"
#include "server/api/changes/change_hub.h"
#include "server/api/redis/pubsub/resp_tracking.h"

namespace eddy::server {

class CacheFeed {
 public:
  // Both outlive this.
  CacheFeed(ChangeHub* hub, RespTracking* tracking) : hub_(*hub), tracking_(*tracking) {}

  // After the hub's.
  void Tick(Now now);

 private:
  void Follow();
  void Leave();

  ChangeHub& hub_;
  RespTracking& tracking_;
  std::vector<uint64_t> followers_;  // of all databases, or none
};

}  // namespace eddy::server
