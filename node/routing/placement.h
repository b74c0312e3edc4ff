// Where the replicas of one key are, as the coordinator of one request sees it (Dynamo, sections
// 4.3 and 4.6): settled when the request begins and true for it until it ends, whatever happens to
// the layouts meanwhile. A plain value.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/inline_vector.h"
#include "node/health/peers.h"
#include "ring/epoch.h"
#include "ring/layout.h"
#include "ring/layout_history.h"

namespace eddy::node {

// Places of a placement, one bit each.
using PlaceMask = uint64_t;

inline PlaceMask PlaceBit(size_t place) { return PlaceMask{1} << place; }

// std::popcount is a library call on plain x86-64, and a mask has few bits.
inline int CountPlaces(PlaceMask places) {
  int count = 0;
  for (; places != 0; places &= places - 1) ++count;
  return count;
}

struct Placement {
  // Preference lists that a write needs its quorum in: one, and while data moves those of the
  // former, the serving and the newest layout.
  static constexpr size_t kLayoutsMax = 3;
  static constexpr size_t kPlacesMax = 64;  // the bits of a PlaceMask
  static_assert(kLayoutsMax * ring::kWalkMax <= kPlacesMax);

  // On how many machines the replicas behind each figure of a quorum must be.
  struct MachineQuorum {
    uint8_t w = 0;
    uint8_t r = 0;
    uint8_t pw = 0;
    uint8_t pr = 0;

    friend bool operator==(const MachineQuorum&, const MachineQuorum&) = default;
  };

  // A preference list that a write must find its quorum in, and that reads go by sooner or later.
  // The quorums of two differ where the bucket has another number of replicas by each.
  struct WriteSet {
    PlaceMask places = 0;
    uint8_t w = 0;
    uint8_t r = 0;
    // All zero where each place is on a machine of its own. Otherwise both the places and their
    // machines are counted: places so that quorums overlap, also with those of older versions, and
    // machines so that one of them cannot act alone or take all copies of a write with it.
    MachineQuorum machines = {};

    friend bool operator==(const WriteSet&, const WriteSet&) = default;
  };

  // The owners, each once; a place in here is what operations count by. First the preference list
  // that reads go by, `readers` of them, then those that newer layouts add.
  InlineVector<PeerIndex, kPlacesMax> replicas;
  uint8_t readers = 0;
  // The other regions that store the key by some live layout, and get its writes from the outbox.
  ring::RegionMask other_regions = 0;
  bool votes_across_regions = false;  // of a linearizable key
  bool linearizable = false;
  bool has_former = false;  // the partition has switched, and its former owners still take writes
  // The bucket's property (node/quorum/second_zone.h); 0: zones do not count.
  uint8_t w_zones = 0;
  bool ranks_as_eventual = false;         // its leader is that of an eventually consistent key
  std::optional<uint16_t> log_slot = {};  // the hash slot of a logged database
  // Its requests name this, so that a replica can refuse them once the partition has moved on.
  ring::Epoch epoch = 0;
  // When this node saw the partition's reads change their layout, as in wire::LeaderNotice::layout.
  ring::Epoch switched_at = UINT32_MAX;
  // One for each layout in use; the first is that of the readers.
  InlineVector<WriteSet, kLayoutsMax> write_sets;
  // Who stands in for an owner that cannot be reached, in the order of the walk: the nodes behind
  // the preference list, each on a machine (ring/machine.h) that has no owner and no other of them.
  InlineVector<PeerIndex, ring::kWalkMax> stand_ins;
  // The places of each machine that has more than one in some list. Empty unless a bucket has more
  // replicas than there are zones.
  std::vector<PlaceMask> shared_machines;

  // replicas.size() if the peer owns nothing of this.
  size_t PlaceOf(PeerIndex peer) const {
    return static_cast<size_t>(std::ranges::find(replicas, peer) - replicas.begin());
  }
  bool IsReplica(PeerIndex peer) const { return PlaceOf(peer) != replicas.size(); }
  bool IsStandIn(PeerIndex peer) const {
    return std::ranges::find(stand_ins, peer) != stand_ins.end();
  }

  // On how many machines the owners of these places are.
  int MachinesOf(PlaceMask places) const {
    int machines = CountPlaces(places);
    for (const PlaceMask shared : shared_machines) {
      machines -= std::max(CountPlaces(places & shared) - 1, 0);
    }
    return machines;
  }
  // Whether these places are on enough machines of every layout for that figure.
  bool SpansMachines(PlaceMask places, uint8_t MachineQuorum::* figure) const {
    return shared_machines.empty() || std::ranges::all_of(write_sets, [&](const WriteSet& set) {
             return MachinesOf(places & set.places) >= set.machines.*figure;
           });
  }
  // For an error that counts replicas, and would otherwise seem to have found enough of them.
  std::string_view MachinesNote() const {
    return shared_machines.empty() ? "" : " (the cores of one machine count once)";
  }

  // Whether these places are a quorum of every layout. A place that a stand-in holds counts as on
  // its owner's machine, since that is where the hint ends up.
  bool IsWriteQuorum(PlaceMask places) const {
    const auto enough = [&](const WriteSet& set) {
      return CountPlaces(places & set.places) >= set.w;
    };
    return std::ranges::all_of(write_sets, enough) && SpansMachines(places, &MachineQuorum::w);
  }
  bool IsReadQuorumOf(const WriteSet& set, PlaceMask places) const {
    const PlaceMask own = places & set.places;
    const int needed = std::min<int>(set.r, CountPlaces(set.places));
    return CountPlaces(own) >= needed && MachinesOf(own) >= set.machines.r;
  }
  // Whether a write succeeds with these primary replicas, and fallback nodes in these places. A
  // fallback node counts in every layout, because its place only says where its hint goes.
  bool Suffices(PlaceMask owners, PlaceMask held, uint8_t pw) const {
    const auto enough = [&](const WriteSet& set) {
      const PlaceMask places = (owners & set.places) | held;
      return CountPlaces(places) >= set.w &&
             (shared_machines.empty() || MachinesOf(places) >= set.machines.w);
    };
    return std::ranges::all_of(write_sets, enough) &&
           (pw == 0 || (Fewest(owners) >= pw && SpansMachines(owners, &MachineQuorum::pw)));
  }
  // The places that so many fallback nodes take, beside those that are taken already.
  PlaceMask PlacesOfStandIns(PlaceMask taken, size_t count) const {
    PlaceMask places = 0;
    for (size_t place = 0; place < replicas.size() && count > 0; ++place) {
      if ((taken & PlaceBit(place)) != 0) continue;
      places |= PlaceBit(place);
      --count;
    }
    return places;
  }
  // How many there are where there are fewest, by what is needed there: what a client is told to
  // compare with w, or r, which are those of the readers' list. `held` is as in Suffices.
  uint8_t Fewest(PlaceMask places, uint8_t WriteSet::* quorum = &WriteSet::w,
                 PlaceMask held = 0) const {
    int fewest = static_cast<int>(kPlacesMax);
    for (const WriteSet& set : write_sets) {
      const int more_needed = set.*quorum - write_sets[0].*quorum;
      fewest = std::min(fewest, CountPlaces((places & set.places) | held) - more_needed);
    }
    return static_cast<uint8_t>(std::max(fewest, 0));
  }
};

}  // namespace eddy::node
