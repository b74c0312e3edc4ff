// Routes the connections of a simulated network around broken links. Each node runs eddyd's own
// server::TunnelRouter. Its notices take the delay that faults add to their path, and dials succeed
// at once if their path is open.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "ring/layout.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/network.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

class Tunnels {
 public:
  // Borrows the world, the nodes and the network, which must be ordered. All nodes are members.
  Tunnels(World* world, Network* network, const ring::Layout& layout,
          const std::vector<std::unique_ptr<SimNode>>* nodes, PlantedBug bug);
  ~Tunnels();
  Tunnels(const Tunnels&) = delete;
  Tunnels& operator=(const Tunnels&) = delete;

  // Call several times within RoutePolicy::kAskEvery.
  void Tick();
  // The relays close their tunnels, and both ends see an orderly close.
  void CloseAll();

  uint64_t opened() const { return opened_; }

 private:
  class Host;

  MonotonicTime now() const { return MonotonicTime(world_.now.time_since_epoch()); }
  void FollowConnections();

  World& world_;
  Network& network_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  const PlantedBug bug_;
  std::vector<std::unique_ptr<Host>> hosts_;                    // by node
  std::multimap<VirtualTime, std::function<void()>> arrivals_;  // of notices
  VirtualTime judge_at_;
  uint64_t tickets_ = 0;
  uint64_t opened_ = 0;
};

}  // namespace eddy::sim
