// Puts a Placement together from the preference lists of the live layouts. Requests are routed by
// the result (node/routing/topology.h), and the health verdict is derived from it
// (server/insight/verdict/bucket_health.h), so that the two cannot differ. Lives for one placement.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "node/health/peers.h"
#include "node/routing/placement.h"
#include "ring/layout.h"

namespace eddy::node {

class PlacementBuilder {
 public:
  // `machine_of`: by peer, a number that the members of one machine have in common. It may be empty
  // if no two members share a machine.
  PlacementBuilder(std::span<const size_t> machine_of, Placement* placement)
      : machine_of_(machine_of), placement_(*placement) {}

  // Every request runs these two, so they are inlined.
  //
  // The first list must be the one that reads use. `peer_of` is by member index.
  // `quorum_of(machines)` returns the r, w, pr and pw for one member on each of so many machines.
  template <class QuorumOf>
  [[gnu::always_inline]] void AddList(std::span<const ring::MemberIndex> owners,
                                      std::span<const PeerIndex> peer_of, Placement::WriteSet set,
                                      const QuorumOf& quorum_of) {
    const bool is_first = placement_.write_sets.empty();
    for (const ring::MemberIndex member : owners) {
      const PeerIndex owner = peer_of[member.value];
      const size_t place = is_first ? placement_.replicas.size() : placement_.PlaceOf(owner);
      if (place == placement_.replicas.size()) placement_.replicas.push_back(owner);
      set.places |= PlaceBit(place);
    }
    if (is_first) placement_.readers = static_cast<uint8_t>(owners.size());
    const size_t machines = machine_of_.empty() ? owners.size() : NoteSharedMachines(set.places);
    if (machines < owners.size()) {
      // No figure exceeds the machines, so that all owners together are always a quorum.
      const auto capped = [&](size_t figure) {
        return static_cast<uint8_t>(std::min(figure, machines));
      };
      const auto quorum = quorum_of(machines);
      set.machines = {.w = capped(quorum.w),
                      .r = capped(quorum.r),
                      .pw = capped(quorum.pw),
                      .pr = capped(quorum.pr)};
    }
    placement_.write_sets.push_back(set);
  }

  // Call it after all lists, with the walk that begins with the first one.
  [[gnu::always_inline]] void AddStandIns(std::span<const ring::MemberIndex> walk,
                                          std::span<const PeerIndex> peer_of) {
    const bool has_heirs = placement_.replicas.size() > placement_.readers;
    for (const ring::MemberIndex member : walk.subspan(placement_.readers)) {
      const PeerIndex peer = peer_of[member.value];
      const bool taken = machine_of_.empty() ? has_heirs && placement_.IsReplica(peer)
                                             : IsOnMachineOf(peer, placement_.replicas) ||
                                                   IsOnMachineOf(peer, placement_.stand_ins);
      if (!taken) placement_.stand_ins.push_back(peer);
    }
  }

 private:
  bool IsOnMachineOf(PeerIndex peer, std::span<const PeerIndex> others) const {
    return std::ranges::any_of(others, [&](PeerIndex other) {
      return machine_of_[other.value] == machine_of_[peer.value];
    });
  }

  // Notes the places of this list that share a machine, and returns the number of its machines.
  [[gnu::noinline]] size_t NoteSharedMachines(PlaceMask list) {
    const auto machine_at = [&](int place) {
      return machine_of_[placement_.replicas[static_cast<size_t>(place)].value];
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
      std::vector<PlaceMask>& shared = placement_.shared_machines;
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

  const std::span<const size_t> machine_of_;
  Placement& placement_;
};

}  // namespace eddy::node
