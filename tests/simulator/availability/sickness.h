// Injects the partial failure of `eddy-sim --sickness`. Availability checks that the other nodes
// answer promptly, and this class adds one rule:
//
//   blame  no healthy node gets the penalty for being slow, and busy cores open no tunnel
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulator/network.h"
#include "tests/simulator/node/sim_node.h"

namespace eddy::sim {

class Sickness {
 public:
  // Borrows all of them. The plan has a sickness.
  Sickness(World* world, const Plan* plan, Network* network,
           const std::vector<std::unique_ptr<SimNode>>* nodes);

  // Call it regularly from the beginning of the lasting faults until Heal.
  void Tick();
  void Heal();

  // From that beginning until the cluster must have adapted.
  Duration SettleTime() const;
  // Whether the node's own clients may have to wait.
  bool Affects(NodeIndex node) const;
  // Empty if the rule holds.
  std::string FindFalseBlame() const;

 private:
  Duration Onset() const;
  void SetSymptom(bool on);
  void PauseSomeNodes();

  World& world_;
  const LastingFaults& faults_;
  const SicknessPlan plan_;
  Network& network_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  Random random_;

  std::optional<NodeIndex> sick_;  // once the symptom has begun
  bool disk_hangs_ = false;
  VirtualTime disk_changes_at_;
};

}  // namespace eddy::sim
