// What must hold where several members run on one machine: copies and votes count once for each
// machine. Who shares one is taken from the plan, not from the names that the nodes go by.
#include <algorithm>
#include <chrono>
#include <set>

#include <fmt/core.h>

#include "storage/records/key.h"
#include "tests/simulator/cluster_world.h"

namespace eddy::sim {

Checker::Copies Cluster::CopiesOf(KeyIndex key, std::span<const lattice::Dot> dots) const {
  const SimKey& named = keys_[key.value];
  const ring::Token token{storage::TokenOfKey(named.encoded)};
  Checker::Copies copies{.machines_holding = 0, .machines_listed = plan_.nodes};
  std::set<NodeId> ever_members;
  for (const auto& [version, layout] : layouts_) {
    std::set<uint32_t> listed;
    const uint8_t n = plan_.buckets[named.bucket].properties.n;
    for (const ring::MemberIndex owner : layout.PreferenceList(layout.PartitionOf(token), n)) {
      ever_members.insert(layout.member(owner).id);
      listed.insert(plan_.MachineOf(IndexOf(layout.member(owner).id).value));
    }
    copies.machines_listed = std::min(copies.machines_listed, listed.size());
  }
  const std::vector<NodeId> owners(ever_members.begin(), ever_members.end());
  std::set<uint32_t> holding;
  std::set<uint32_t> zones;
  std::set<uint32_t> zones_holding;
  for (uint32_t i = 0; i < plan_.nodes; ++i) {
    const lattice::Record kept = nodes_[i]->Kept(named.encoded, owners);
    const auto is_kept = [&](const lattice::Dot& dot) { return kept.context().Covers(dot); };
    zones.insert(plan_.ZoneOf(i));
    if (std::ranges::none_of(dots, is_kept)) continue;
    holding.insert(plan_.MachineOf(i));
    zones_holding.insert(plan_.ZoneOf(i));
  }
  copies.machines_holding = holding.size();
  copies.zones_holding = zones_holding.size();
  // The nodes have found each other by then. A small table of operations refuses writes.
  constexpr std::chrono::seconds kStartMax{5};
  copies.all_zones_answer =
      zones.size() > 1 && !plan_.MembersChange() &&
      plan_.node.operations_max == node::NodeOptions().operations_max &&
      phase_ == Phase::kBreaking && world_.now > VirtualTime(kStartMax) &&
      std::ranges::all_of(faults_->counts(), [](uint64_t n) { return n == 0; });
  return copies;
}

void Cluster::Sent(NodeIndex from, NodeId to, wire::PeerMessage&& message) {
  const auto* vote = std::get_if<wire::LayoutVote>(&message);
  if (vote != nullptr && vote->accepts && vote->granted) {
    // A proposer's own vote is not sent.
    accepted_on_[vote->version].insert(
        {plan_.MachineOf(from.value), plan_.MachineOf(IndexOf(to).value)});
  }
  if (bug_ == PlantedBug::kRepairAwaitsRest && phase_ < Phase::kHealing) {
    if (auto* reply = std::get_if<wire::TreeReply>(&message)) reply->known = false;
  }
  if (availability_) availability_->NoteSent(from, message);
  refusals_.Sent(from, IndexOf(to), message);
  Machines::Sent(from, to, std::move(message));
}

void Cluster::CheckVotes(NodeIndex at) {
  const SimNode& node = *nodes_[at.value];
  const uint64_t decision = node.layouts()->epoch() + node.settings().version();
  if (decision <= decided_) return;
  decided_ = decision;
  // The first layout is founded, not voted on.
  if (layouts_.empty()) return;
  std::set<uint32_t> machines;
  for (const ring::Member& member : layouts_.rbegin()->second.members()) {
    machines.insert(plan_.MachineOf(IndexOf(member.id).value));
  }
  std::set<uint32_t>& accepted = accepted_on_[decision];
  accepted.insert(plan_.MachineOf(at.value));
  if (2 * accepted.size() > machines.size()) return;
  checker_.Fail(fmt::format("decision {} was made on {} of {} machines", decision, accepted.size(),
                            machines.size()));
}

}  // namespace eddy::sim
