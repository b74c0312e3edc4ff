#include "node/topology.h"

#include <algorithm>
#include <bit>
#include <map>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "ring/machine.h"

namespace eddy::node {

namespace {

// No figure is more than there are machines, so that all owners together are always a quorum.
Placement::MachineQuorum MachineQuorumOf(const Quorum& quorum, size_t machines) {
  const auto capped = [&](uint8_t figure) {
    return static_cast<uint8_t>(std::min<size_t>(figure, machines));
  };
  return {.w = capped(quorum.w),
          .r = capped(quorum.r),
          .pw = capped(quorum.pw),
          .pr = capped(quorum.pr)};
}

}  // namespace

Topology::Topology(ring::Layout alone, Peers* peers) : peers_(peers) {
  Add(alone, kOfNewest);
  CHECK(others_.empty());
}

void Topology::Add(const ring::Layout& layout, uint8_t role) {
  Live live{.layout = layout, .peer_of = {}};
  for (const ring::Member& member : layout.members()) {
    const auto peer = peers_->Meet(member.id);
    CHECK(peer.has_value());  // layouts have far fewer members than there is room for
    live.peer_of.push_back(*peer);
    if (roles_.size() <= peer->value) roles_.resize(peer->value + size_t{1});
    roles_[peer->value] |= role;
    if (role == kOfNewest && *peer != kSelf) others_.push_back(*peer);
  }
  live_.push_back(std::move(live));
}

void Topology::Follow(const ring::LayoutHistory& history, uint64_t reading) {
  ++epoch_;
  live_.clear();
  others_.clear();
  roles_.clear();
  for (const ring::Layout& layout : history.live()) {
    if (layout.version() == reading) reading_ = live_.size();
    Add(layout, &layout == &history.newest() ? kOfNewest : kOfOlder);
  }
  CHECK(layout().version() == reading);
  FindMachines();
  // Who was sent away may not know it yet.
  for (uint16_t i = 1; i < peers_->size(); ++i) {
    const PeerIndex peer{i};
    peers_->Shun(peer, Has(peer, kOfOlder) && !IsMember(peer));
  }
}

void Topology::FindMachines() {
  machine_of_.clear();
  const auto shares = [](const Live& live) { return ring::ShareMachines(live.layout.members()); };
  if (std::ranges::none_of(live_, shares)) return;
  machine_of_.resize(roles_.size());
  std::map<std::string_view, size_t> numbers;
  for (const Live& live : live_) {
    for (size_t i = 0; i < live.peer_of.size(); ++i) {
      const std::string_view machine = ring::MachineOf(live.layout.members()[i].name);
      machine_of_[live.peer_of[i].value] = numbers.emplace(machine, numbers.size()).first->second;
    }
  }
}

bool Topology::IsOnMachineOf(PeerIndex peer, std::span<const PeerIndex> others) const {
  return std::ranges::any_of(
      others, [&](PeerIndex other) { return machine_of_[other.value] == machine_of_[peer.value]; });
}

size_t Topology::NoteSharedMachines(PlaceMask list, Placement* placement) const {
  const auto machine_at = [&](int place) {
    return machine_of_[placement->replicas[static_cast<size_t>(place)].value];
  };
  size_t machines = 0;
  for (PlaceMask left = list; left != 0; ++machines) {
    const size_t machine = machine_at(std::countr_zero(left));
    PlaceMask places = 0;
    for (PlaceMask rest = left; rest != 0; rest &= rest - 1) {
      const int place = std::countr_zero(rest);
      if (machine_at(place) == machine) places |= PlaceBit(static_cast<size_t>(place));
    }
    left &= ~places;
    if (std::has_single_bit(places)) continue;
    std::vector<PlaceMask>& shared = placement->shared_machines;
    const auto known = std::ranges::find(
        shared, machine, [&](PlaceMask other) { return machine_at(std::countr_zero(other)); });
    if (known == shared.end()) {
      shared.push_back(places);
    } else {
      *known |= places;
    }
  }
  return machines;
}

std::vector<PeerIndex> Topology::Owners(ring::PartitionId partition, ReplicaCount n) const {
  std::vector<PeerIndex> owners;
  for (const Live& live : live_) {
    for (const ring::MemberIndex member : ListOf(live, partition, n)) {
      const PeerIndex owner = live.peer_of[member.value];
      if (std::ranges::find(owners, owner) == owners.end()) owners.push_back(owner);
    }
  }
  return owners;
}

std::vector<PeerIndex> Topology::Readers(ring::PartitionId partition, ReplicaCount n) const {
  const Live& live = live_[reading_];
  std::vector<PeerIndex> readers;
  for (const ring::MemberIndex member : ListOf(live, partition, n)) {
    readers.push_back(live.peer_of[member.value]);
  }
  return readers;
}

size_t Topology::CountMachines(std::span<const PeerIndex> members) const {
  if (machine_of_.empty()) return members.size();
  size_t machines = 0;
  for (size_t i = 0; i < members.size(); ++i) {
    if (!IsOnMachineOf(members[i], members.first(i))) ++machines;
  }
  return machines;
}

std::vector<PeerIndex> Topology::Sources(ring::PartitionId partition, ReplicaCount n) const {
  const size_t length = ListOf(live_.back(), partition, n).size();
  std::vector<PeerIndex> sources;
  bool gained = false;
  for (size_t i = 0; i < live_.size(); ++i) {
    const Live& live = live_[i];
    const auto list = ListOf(live, partition, n);
    bool ours = false;
    for (const ring::MemberIndex member : list) {
      const PeerIndex owner = live.peer_of[member.value];
      if (owner == kSelf) {
        ours = true;
      } else if (i + 1 < live_.size() && IsMember(owner) &&
                 std::ranges::find(sources, owner) == sources.end()) {
        sources.push_back(owner);
      }
    }
    if (i + 1 < live_.size()) {
      gained |= !ours || list.size() != length;
    } else if (!ours) {
      return {};
    }
  }
  if (!gained) sources.clear();
  return sources;
}

Result<Topology::Placed> Topology::Place(ring::Token token, const BucketProperties& bucket,
                                         const wire::QuorumOptions& request) const {
  const Live& read = live_[reading_];
  const ring::PartitionId partition = read.layout.PartitionOf(token);
  const auto walk = read.layout.Walk(partition);
  // What nobody could ever give is refused whatever the layout.
  auto quorum = ResolveQuorum(bucket, request, walk.size());
  if (!quorum) return std::unexpected(quorum.error());
  const auto quorum_in = [&](const Live& live, size_t members) {
    return bucket.n_before && CountsBefore(live) ? ResolveQuorumBefore(bucket, request, members)
                                                 : ResolveQuorum(bucket, request, members);
  };
  if (bucket.n_before && CountsBefore(read)) quorum = quorum_in(read, walk.size());
  Placed placed{.quorum = *quorum, .placement = {}};
  Placement& placement = placed.placement;
  const auto add_list = [&](const Live& live, uint8_t w, uint8_t r) {
    const auto owners = ListOf(live, partition, bucket.replicas());
    Placement::WriteSet set{.places = 0, .w = w, .r = r};
    for (const ring::MemberIndex member : owners) {
      const PeerIndex owner = live.peer_of[member.value];
      const size_t place = placement.PlaceOf(owner);
      if (place == placement.replicas.size()) placement.replicas.push_back(owner);
      set.places |= PlaceBit(place);
    }
    const size_t machines =
        machine_of_.empty() ? owners.size() : NoteSharedMachines(set.places, &placement);
    if (machines < owners.size()) {
      // What the same request would need with one member on each of these machines.
      set.machines = MachineQuorumOf(quorum_in(live, machines).value_or(*quorum), machines);
    }
    placement.write_sets.push_back(set);
  };
  add_list(read, quorum->w, quorum->r);
  placement.readers = static_cast<uint8_t>(placement.replicas.size());
  for (const Live& live : live_) {
    if (&live == &read) continue;
    // Of a layout that has too few members for what was asked, all of them.
    const auto members = live.layout.Walk(partition).size();
    const auto its_own = quorum_in(live, members);
    const auto of_members = [&](uint8_t figure) {
      return static_cast<uint8_t>(std::min<size_t>(figure, members));
    };
    add_list(live, of_members(its_own ? its_own->w : quorum->w),
             of_members(its_own ? its_own->r : quorum->r));
  }
  for (const ring::MemberIndex member : walk) {
    const PeerIndex peer = read.peer_of[member.value];
    const bool taken = machine_of_.empty() ? placement.IsReplica(peer)
                                           : IsOnMachineOf(peer, placement.replicas) ||
                                                 IsOnMachineOf(peer, placement.stand_ins);
    if (!taken) placement.stand_ins.push_back(peer);
  }
  return placed;
}

}  // namespace eddy::node
