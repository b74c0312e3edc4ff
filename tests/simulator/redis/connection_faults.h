// What eddyd does to the requests of a Redis connection when memory is short, for the worlds of
// tests/simulator/redis/connection_plan.h: it delays some, so that later ones overtake them, and
// refuses others. Also the injected bugs of those worlds that act on requests. Of one simulated
// process.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "base/random.h"
#include "server/api/front.h"
#include "tests/simulator/bugs/planted_bug.h"

namespace eddy::sim {

class ConnectionFaults {
 public:
  using Done = server::Front::Done;
  using Submit = std::function<void(wire::ClientRequest request, Done done)>;

  ConnectionFaults(PlantedBug bug, Random random, Submit submit)
      : bug_(bug), random_(random), submit_(std::move(submit)) {}

  // Submits or answers the request, now or in a later Tick.
  void Take(wire::ClientRequest request, Done done);
  void Tick();

 private:
  using Action = std::move_only_function<void()>;

  // For PlantedBug::kLateReadTrusted.
  Done HideOvertaking(uint64_t connection, bool is_delayed, Done done);

  const PlantedBug bug_;
  Random random_;
  const Submit submit_;
  std::vector<Action> delayed_;
  std::map<uint64_t, std::vector<Action>> early_replies_;  // by connection with a delayed read
};

}  // namespace eddy::sim
