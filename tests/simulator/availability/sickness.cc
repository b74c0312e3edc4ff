#include "tests/simulator/availability/sickness.h"

#include <chrono>
#include <cstdint>

#include <fmt/core.h>

namespace eddy::sim {

Sickness::Sickness(World* world, const Plan* plan, Network* network,
                   const std::vector<std::unique_ptr<SimNode>>* nodes)
    : world_(*world),
      faults_(*plan->lasting),
      plan_(*faults_.sickness),
      network_(*network),
      nodes_(*nodes),
      random_(plan->seed ^ 0x7379'6d70) {}

// The tunnel has to open first.
Duration Sickness::Onset() const { return std::chrono::seconds(plan_.hits_relay ? 4 : 0); }

Duration Sickness::SettleTime() const {
  // Beside a tunnel, the route and the leaders change one after the other.
  const bool changes_route = plan_.hits_relay || plan_.symptom == Symptom::kLossyLink;
  return Onset() + std::chrono::seconds(changes_route ? 20 : 15);
}

bool Sickness::Affects(NodeIndex node) const {
  return plan_.symptom == Symptom::kBusyCores ||
         (plan_.symptom != Symptom::kLossyLink && node == sick_);
}

void Sickness::Tick() {
  if (world_.now < VirtualTime(faults_.begin + Onset())) return;
  if (!sick_) {
    sick_ = NodeIndex{faults_.node};
    for (const auto& [from, to] : faults_.cuts) sick_ = network_.RelayOf({from}, {to});
    if (!sick_) return;
    world_.trace.Tell(world_.now, "n{} falls sick", sick_->value);
    SetSymptom(true);
  }
  if (plan_.symptom == Symptom::kBusyCores) PauseSomeNodes();
  if (plan_.symptom == Symptom::kStallingDisk && world_.now >= disk_changes_at_) {
    disk_hangs_ = !disk_hangs_;
    nodes_[sick_->value]->HangSyncs(disk_hangs_);
    disk_changes_at_ =
        world_.now + std::chrono::milliseconds(disk_hangs_ ? random_.Between(400, 700) : 200);
  }
}

void Sickness::Heal() {
  if (sick_) SetSymptom(false);
}

void Sickness::SetSymptom(bool on) {
  constexpr Duration kDelay = std::chrono::milliseconds(100);  // each way
  const NodeIndex sick = *sick_;
  const Symptom symptom = plan_.symptom;
  // Availability heals each cut once more at the end.
  for (const auto& [from, to] : faults_.cuts) {
    if (plan_.cut_heals) on ? network_.Mend({from}, {to}) : network_.Cut({from}, {to});
  }
  if (symptom == Symptom::kDelay) network_.SlowNode(sick, on ? kDelay : -kDelay);
  if (!on && disk_hangs_) nodes_[sick.value]->HangSyncs(false);
  const uint32_t per_mille = on ? 200 : 0;
  for (NodeIndex peer; peer.value < nodes_.size(); ++peer.value) {
    const bool both =
        symptom == Symptom::kLossBothWays ||
        (symptom == Symptom::kLossyLink && peer.value == (sick.value + 1U) % nodes_.size());
    if (both || symptom == Symptom::kLossIn) network_.Lose(peer, sick, per_mille);
    if (both || symptom == Symptom::kLossOut) network_.Lose(sick, peer, per_mille);
  }
}

// Schedulers are unfair: the plan's node either is the only one that waits, or the only one that
// does not.
void Sickness::PauseSomeNodes() {
  const bool waits_alone = faults_.node % 2 == 0;
  for (NodeIndex index; index.value < nodes_.size(); ++index.value) {
    SimNode& process = *nodes_[index.value];
    if ((index == sick_) != waits_alone || world_.now <= process.paused_until() ||
        !random_.Chance(1, 4))
      continue;
    process.Pause(world_.now + std::chrono::milliseconds(random_.Between(10, 400)));
  }
}

std::string Sickness::FindFalseBlame() const {
  const bool is_load = plan_.symptom == Symptom::kBusyCores;
  for (NodeIndex index; index.value < nodes_.size(); ++index.value) {
    if (nodes_[index.value]->penalty() == wire::Penalty::kSlow && (is_load || !Affects(index))) {
      return fmt::format("blame: n{} has the penalty for being slow", index.value);
    }
    for (NodeIndex peer; is_load && peer < index; ++peer.value) {
      if (network_.RelayOf(index, peer))
        return fmt::format("blame: n{} has a tunnel to n{}", index.value, peer.value);
    }
  }
  return {};
}

}  // namespace eddy::sim
