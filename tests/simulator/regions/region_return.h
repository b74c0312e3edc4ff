// The last part of some runs with regions: the last region comes back from the past. That breaks
// the other promises, so it begins when those have been checked.
//
//   lost   no write of a region that was given up reaches the others
//   twin   a region that is restored from snapshots gives no dot to two writes
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "storage/memory_engine.h"
#include "tests/simulator/faults.h"
#include "tests/simulator/regions/region_clients.h"

namespace eddy::sim {

class RegionReturn {
 public:
  // Borrows all three.
  RegionReturn(const Plan* plan, FaultTarget* machines, RegionClients* clients);

  // Call it about once a second. True: it has ended.
  bool Continue();
  // One write of a client in that region, whenever it runs.
  void Write();
  void Applied(const AppliedWrite& write);

 private:
  bool ContinueLost();
  bool ContinueTwin();
  void StartAll();
  void KillAll();
  void CutOff();

  const Plan& plan_;
  FaultTarget& machines_;
  RegionClients& clients_;
  std::vector<NodeIndex> members_;
  uint32_t seconds_ = 0;
  size_t writes_ = 0;
  std::vector<storage::MemoryEngine> snapshots_;
  std::map<lattice::Dot, std::string> key_of_;
};

}  // namespace eddy::sim
