// Routes the connections of a simulated network around broken links. Each end of each link runs
// eddyd's own server::RoutePolicy. This replaces server/net/peer_tunnels.cc: pings, searches and
// probes are not sent, but succeed at once if their path is open.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/net/route_policy.h"
#include "tests/simulator/network.h"
#include "tests/simulator/planted_bug.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

class Tunnels {
 public:
  // Borrows the world and the network, which must be ordered.
  Tunnels(World* world, Network* network, uint32_t nodes, PlantedBug bug);

  // Call several times within RoutePolicy::kAskEvery.
  void Tick();
  // The relays close their tunnels, and both ends see an orderly close.
  void CloseAll();

  uint64_t opened() const { return opened_; }

 private:
  using Route = server::RoutePolicy::Route;
  struct End {
    NodeIndex node;
    NodeIndex peer;
    Route route = Route::kNone;
    server::RoutePolicy policy = {};
  };

  MonotonicTime now() const { return MonotonicTime(world_.now.time_since_epoch()); }
  Route RouteOf(NodeIndex a, NodeIndex b) const;
  void Tick(End* end);
  void Search(End* end);
  void Close(const End& end);

  World& world_;
  Network& network_;
  const PlantedBug bug_;
  std::vector<End> ends_;
  uint64_t opened_ = 0;
};

}  // namespace eddy::sim
