// Clients set keys with a short expiry, and remove it with PERSIST just in time. A region that the
// PERSIST has not reached sees the key expire.
//
//   renewed   after healing, each key whose PERSIST was acknowledged has its value in all regions
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulator/regions/region_clients.h"

namespace eddy::sim {

class RenewalJudge {
 public:
  // Borrows all three.
  RenewalJudge(const World* world, const Plan* plan, RegionClients* clients, PlantedBug bug)
      : world_(*world),
        plan_(*plan),
        clients_(*clients),
        bug_(bug),
        random_(plan->seed ^ 0x72656e6577) {}

  // A client of that node sets a key.
  void Step(NodeIndex node);
  // Sends the later requests of each key when they are due.
  void Tick();
  void ReadBack(NodeIndex node);
  bool is_reading_back() const { return reads_open_ > 0; }

 private:
  struct Lease {
    std::string key;
    NodeIndex client;
    VirtualTime set_at;
  };

  void ReadAfterExpiry(const std::string& key);

  const World& world_;
  const Plan& plan_;
  RegionClients& clients_;
  const PlantedBug bug_;
  Random random_;
  size_t keys_ = 0;
  std::deque<Lease> to_renew_;
  std::deque<Lease> to_read_;
  std::vector<Lease> to_clear_;  // by the injected bug
  std::vector<std::string> renewed_;
  size_t reads_open_ = 0;
};

}  // namespace eddy::sim
