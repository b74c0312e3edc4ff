#include "server/api/quorum_view.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "ring/machine.h"
#include "ring/partition.h"
#include "ring/token.h"

namespace eddy::server {

QuorumView::QuorumView(const ring::Layout& layout, NodeId self, std::vector<bool> reachable,
                       std::string_view name, const node::BucketProperties& bucket)
    : layout_(layout), reachable_(std::move(reachable)), name_(name), bucket_(bucket) {
  if (const ring::Member* const member = layout.Find(self)) {
    if (layout.RegionOf(*member).holds_data()) own_region_ = &layout.RegionOf(*member);
  }
  const auto add = [&](const ring::Layout::Region* region, uint8_t replicas) {
    if (region == nullptr || !region->holds_data()) return;
    shares_.push_back({.region = region, .replicas = replicas != 0 ? replicas : bucket.n});
  };
  for (const node::RegionShare& share : bucket.regions) add(share.FindIn(layout), share.n);
  for (const ring::Layout::Region& region : layout.regions()) {
    if (bucket.regions.empty() && (!bucket.one_order() || &region == &layout.first_region()))
      add(&region, 0);
  }
  // An arbiter has no region of its own to offer, so it names the home.
  std::ranges::stable_sort(shares_, {}, [&](const Share& share) {
    return std::pair(share.region != own_region_, !bucket.IsHome(share.region->name()));
  });
}

QuorumView::Machines QuorumView::CountMachines(std::span<const ring::MemberIndex> members) const {
  std::vector<std::string_view> all;
  std::vector<std::string_view> reachable;
  for (const ring::MemberIndex member : members) {
    const std::string_view machine = ring::MachineOf(layout_.member(member).name);
    if (std::ranges::count(all, machine) == 0) all.push_back(machine);
    if (reachable_[member.value] && std::ranges::count(reachable, machine) == 0) {
      reachable.push_back(machine);
    }
  }
  return {.all = all.size(), .reachable = reachable.size()};
}

bool QuorumView::HasQuorumIn(const Share& share, ring::PartitionId partition, bool sloppy) const {
  const Machines primaries = CountMachines(share.region->PreferenceList(partition, share.replicas));
  const auto majority = static_cast<uint8_t>(primaries.all / 2 + 1);
  const uint8_t primaries_needed = std::min(majority, std::max(bucket_.pr, bucket_.pw));
  const uint8_t needed =
      std::min(majority, std::max(bucket_.r.value_or(majority), bucket_.w.value_or(majority)));
  if (primaries.reachable < primaries_needed) return false;
  return primaries.reachable >= needed ||
         (sloppy && CountMachines(share.region->Walk(partition)).reachable >= needed);
}

bool QuorumView::HasQuorum(ring::PartitionId partition) const {
  if (bucket_.one_order()) {
    std::vector<ring::MemberIndex> voters;
    for (const Share& share : shares_) {
      const auto replicas = share.region->PreferenceList(partition, share.replicas);
      voters.insert(voters.end(), replicas.begin(), replicas.end());
    }
    const Machines machines = CountMachines(voters);
    return 2 * machines.reachable > machines.all;
  }
  const auto has_quorum = [&](const Share& share) {
    return HasQuorumIn(share, partition, bucket_.sloppy);
  };
  const bool stays_in_region = !shares_.empty() && shares_.front().region == own_region_ &&
                               !node::BucketTable::HasHome(name_, bucket_);
  return stays_in_region ? has_quorum(shares_.front()) : std::ranges::any_of(shares_, has_quorum);
}

ring::PartitionId QuorumView::ColocatedPartition() const {
  return layout_.PartitionOf(ring::TokenOf(name_, ""));
}

bool QuorumView::HasQuorum() const {
  if (std::ranges::count(reachable_, false) == 0) return !shares_.empty();
  if (name_.starts_with(ring::kTogetherPrefix)) return HasQuorum(ColocatedPartition());
  uint32_t served = 0;
  for (uint32_t number = 0; number < layout_.partition_count(); ++number) {
    if (HasQuorum(ring::PartitionId{number}) && 2 * ++served >= layout_.partition_count()) {
      return true;
    }
  }
  return false;
}

bool QuorumView::MayLead(const Share& share) const {
  const ring::PartitionId partition = ColocatedPartition();
  if (bucket_.one_order() || HasQuorumIn(share, partition, false)) return true;
  const Machines machines = CountMachines(share.region->Walk(partition));
  return 2 * machines.reachable > machines.all && HasQuorumIn(share, partition, bucket_.sloppy);
}

std::vector<NodeId> QuorumView::Leaders() const {
  std::vector<const ring::Layout::Region*> regions;
  for (const Share& share : shares_) {
    if (MayLead(share)) regions.push_back(share.region);
  }
  if (regions.empty() || !HasQuorum()) return {};
  // Clients stay in their region even if it does not store the bucket: they may reach no other.
  if (own_region_ != nullptr && shares_.front().region != own_region_) {
    regions.insert(regions.begin(), own_region_);
  }
  std::vector<NodeId> leaders;
  for (const ring::Layout::Region* region : regions) {
    for (const ring::MemberIndex member : region->Walk(ColocatedPartition())) {
      leaders.push_back(layout_.member(member).id);
    }
  }
  return leaders;
}

}  // namespace eddy::server
