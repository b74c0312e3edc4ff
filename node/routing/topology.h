// What this node goes by of who holds what: the live layouts (ring/layout_history.h), with their
// members as peers, and for each key and request the placement that follows from them. Part of the
// node, on its thread.
//
// With regions, an eventually consistent key has a quorum of its own in each region that stores it,
// and what is said here about its owners is about this node's region. A linearizable key has one
// quorum over all its regions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "node/health/peers.h"
#include "node/routing/bucket.h"
#include "node/routing/placement.h"
#include "node/routing/replica_change.h"
#include "node/routing/replica_count.h"
#include "ring/layout.h"
#include "ring/layout_history.h"
#include "ring/token.h"
#include "wire/client_message.h"

namespace eddy::node {

class Topology {
 public:
  // Goes by `alone` until there is a history. `peers` outlives this, and meets all members.
  Topology(ring::Layout alone, Peers* peers);

  // From now on uses these layouts, as their table says.
  void Follow(const ring::LayoutHistory& history);
  // See BucketTable. Whoever calls this does so before the first Follow with such a layout, so that
  // no key changes hands between two of them.
  void CountReplicasSince(uint64_t layout) { replicas_since_ = layout; }
  // That, and which regions store the buckets.
  void Follow(const BucketTable& buckets);
  // Changes with every Follow: what was placed before may have been placed otherwise.
  uint64_t epoch() const { return epoch_; }

  ring::Epoch ring_epoch() const { return ring_epoch_; }

  // That reads go by, or the blend of those. With regions, only the members of one have weight in
  // it: this node's region if that holds data.
  const ring::Layout& layout() const { return shown_ ? *shown_ : live_[reading_].layout; }
  const ring::Layout& newest() const { return live_.back().layout; }
  // There is but one: nothing moves.
  bool settled() const { return live_.size() == 1; }
  // The partition uses the newest one alone.
  bool IsSettled(ring::PartitionId partition) const {
    return settled() || in_use_[partition.value].former + 1 == live_.size();
  }
  // Of the layouts that take a partition's writes, and of the one that its reads use.
  struct Versions {
    uint64_t oldest = 0;
    uint64_t serving = 0;
    uint64_t newest = 0;

    friend bool operator==(const Versions&, const Versions&) = default;
  };
  Versions VersionsOf(ring::PartitionId partition) const {
    return {live_[in_use_.empty() ? 0 : in_use_[partition.value].former].layout.version(),
            ReadBy(partition).layout.version(), newest().version()};
  }

  // The other members of the newest layout, whether they can be reached or not.
  std::span<const PeerIndex> others() const { return others_; }
  // Of the newest layout, this node included if it is.
  bool IsMember(PeerIndex peer) const { return Has(peer, kOfNewest); }
  bool IsLeaving(PeerIndex peer) const { return Has(peer, kLeaving); }
  // Of some live layout.
  bool IsKnown(PeerIndex peer) const { return Has(peer, kOfNewest | kOfOlder); }

  // Whether some live layout has a second region.
  bool spans_regions() const { return spans_regions_; }
  ring::RegionId region() const { return RegionOf(kSelf); }
  // Requires a peer that is known.
  ring::RegionId RegionOf(PeerIndex peer) const { return region_of_[peer.value]; }
  // Those of `others` in this node's region.
  std::span<const PeerIndex> neighbours() const { return neighbours_; }
  // The regions that store such keys by some live layout, and by the newest one.
  ring::RegionMask RegionsOf(ReplicaCount n) const;
  ring::RegionMask NewestRegionsOf(ReplicaCount n) const { return RegionsIn(live_.back(), n); }
  // The regions that store the bucket by the layout that reads go by: its home first, if it names
  // one, and then in the order of its `regions` or of the layout.
  using RegionOrder = InlineVector<ring::RegionId, ring::kRegionsMax>;
  RegionOrder OrderOf(const BucketProperties& bucket) const;
  // Whether several regions run the bucket's commands, each for its own clients.
  bool RunsInSeveralRegions(std::string_view name, const BucketProperties& bucket) const;
  // Whether it holds data by the layout that reads go by.
  bool Serves(ring::RegionId region) const {
    return ring::HasRegion(RegionsIn(live_[reading_], ReplicaCount()), region);
  }
  // Whether most of its members that hold data can be reached.
  bool IsAvailable(ring::RegionId region) const;
  // Whether most of its machines in the newest layout can be reached, with or without data.
  bool ReachesMostOf(ring::RegionId region) const;

  // Who holds a partition's keys where they have n replicas: the preference lists of all its
  // layouts together, each owner once. Where this region stores none of them, as AllOwners.
  std::vector<PeerIndex> Owners(ring::PartitionId partition, ReplicaCount n) const;
  // Those of all regions.
  std::vector<PeerIndex> AllOwners(ring::PartitionId partition, ReplicaCount n) const;
  // The preference lists of the other regions, by the newest layout. None for linearizable keys.
  std::vector<std::vector<PeerIndex>> FarOwners(ring::PartitionId partition, ReplicaCount n) const;
  // The preference list of the layout that reads go by, in the region that Place chooses.
  std::vector<PeerIndex> Readers(ring::PartitionId partition, ReplicaCount n) const;
  // On how many machines these members run.
  size_t CountMachines(std::span<const PeerIndex> members) const;
  // From whom this node must copy a partition's keys, because the newest layout gives them to it
  // and the one that reads use does not: the owners by that one that are still members. Likewise
  // where the older list is longer: a write that was enough for that one may lack on more of the
  // newest one's owners than a read leaves out. So it is where a removal narrows the zones. Where
  // nobody in this region had them, the owners in the other regions.
  std::vector<PeerIndex> Sources(ring::PartitionId partition, ReplicaCount n) const;
  // The same as a change: all those replicas, also this node and removed ones, and the newest
  // layout's in all regions. `from` is empty if this node need not copy.
  ReplicaChange CopyOf(ring::PartitionId partition, ReplicaCount n) const;

  // Two live versions.
  struct Between {
    uint64_t from = 0;
    uint64_t to = 0;
  };
  // Appends each quorum of such keys that has other members in the second layout.
  void AddChanges(Between layouts, ring::PartitionId partition, ReplicaCount n,
                  std::vector<ReplicaChange>* changes) const;
  // Whether other regions store such keys by it, or they have another order or name.
  bool ChangesRegions(Between layouts, ReplicaCount n) const;

  struct Placed {
    Quorum quorum;
    Placement placement;
  };
  // In this node's region, or else in the first available one that stores the bucket.
  // kInvalidArgument for a quorum that the key's replicas can never give, and for a bucket whose
  // regions do not exist.
  Result<Placed> Place(ring::Token token, const BucketProperties& bucket,
                       const wire::QuorumOptions& request) const;
  // In that region, also if it stores the bucket only by a layout that reads do not go by.
  Result<Placed> PlaceIn(ring::RegionId region, ring::Token token, const BucketProperties& bucket,
                         const wire::QuorumOptions& request) const;
  // The least default w of the bucket in any of these regions; nullopt: none of them stores it.
  std::optional<uint8_t> LeastWriteQuorum(const BucketProperties& bucket,
                                          ring::RegionMask regions) const;

 private:
  static constexpr uint8_t kOfNewest = 1;
  static constexpr uint8_t kOfOlder = 2;
  static constexpr uint8_t kLeaving = 4;  // in the newest layout

  struct Live {
    ring::Layout layout;
    std::vector<PeerIndex> peer_of;  // by member index
    bool is_used = true;             // by some partition
  };
  // The layouts that a partition uses besides the newest one, as places in `live_`.
  struct InUse {
    size_t serving = 0;
    size_t former = 0;  // equal to `serving` if it has none
  };
  struct Switch {
    uint64_t to = 0;  // a version
    ring::Epoch at = 0;
  };

  const Live& LiveOf(uint64_t version) const { return live_[version - live_[0].layout.version()]; }
  const Live& ReadBy(ring::PartitionId partition) const {
    return live_[in_use_.empty() ? reading_ : in_use_[partition.value].serving];
  }
  // Whether the partition's writes go to it.
  bool Uses(ring::PartitionId partition, const Live& live) const {
    return in_use_.empty() || &live == &live_.back() || &live == &ReadBy(partition) ||
           &live == &live_[in_use_[partition.value].former];
  }
  void FollowTable(const ring::PartitionTable& table);
  void NoteSwitches(ring::Epoch at);
  void FindShownLayout(const ring::LayoutHistory& history);

  bool Has(PeerIndex peer, uint8_t roles) const {
    return peer.value < roles_.size() && (roles_[peer.value] & roles) != 0;
  }
  void Add(const ring::Layout& layout, uint8_t role);
  void FindMachines();
  void FindZones();
  bool IsOnMachineOf(PeerIndex peer, std::span<const PeerIndex> others) const;
  bool CountsBefore(const Live& live) const {
    return live.layout.version() >= replicas_from_ && live.layout.version() < replicas_since_;
  }
  void FindRegions();

  using List = InlineVector<ring::MemberIndex, ring::kWalkMax>;
  // Null: n replicas in every region.
  const Spread* SpreadOf(ReplicaCount n) const;
  bool IsLinearizable(ReplicaCount n) const { return SpreadOf(n) && SpreadOf(n)->linearizable; }
  // Calls `visit(const ring::Layout::Region&, replicas)` for each region that stores such keys by
  // that layout, in the order of preference.
  template <class Visit>
  void ForEachRegion(const Live& live, ReplicaCount n, Visit visit) const;
  ring::RegionMask RegionsIn(const Live& live, ReplicaCount n) const;
  // The replicas that form a quorum for clients of that region; empty: it stores no such keys.
  List ListOf(const Live& live, ring::RegionId region, ring::PartitionId partition,
              ReplicaCount n) const;
  // Appends those that `owners` lacks.
  static void AddOwners(const Live& live, const List& list, std::vector<PeerIndex>* owners);
  // See ReplicaChange::narrows_zones.
  bool NarrowsZones(const Live& from, const List& before, const Live& to, const List& after,
                    ReplicaCount n) const;
  // nullopt: no region stores such keys.
  std::optional<ring::RegionId> NearestRegion(ReplicaCount n) const;
  // `walk_of(const Live&)`: the owners and then the fallback nodes; empty for a layout that does
  // not count.
  template <class WalkOf>
  Result<Placed> PlaceBy(const Live& read, ring::Token token, const BucketProperties& bucket,
                         const wire::QuorumOptions& request, WalkOf walk_of) const;
  // A member that leaves may be removed while older layouts list it, so it takes no more hints.
  [[gnu::noinline]] void DropLeavingStandIns(Placement* placement) const;

  Peers* const peers_;
  std::vector<Live> live_;  // oldest first
  // The newest that some partition reads by. All of those have the same regions.
  size_t reading_ = 0;
  std::vector<InUse> in_use_;     // by partition; empty if settled
  std::vector<Switch> switches_;  // by partition: its last one
  ring::Epoch ring_epoch_ = 0;
  uint64_t replicas_since_ = 0;
  uint64_t replicas_from_ = 0;
  uint64_t epoch_ = 0;
  std::vector<PeerIndex> others_;
  std::vector<uint8_t> roles_;  // by peer
  // By peer, a number that members of one machine have in common. Empty where no two members of a
  // layout share a machine.
  std::vector<size_t> machine_of_;

  bool has_zones_ = false;    // the members with data are in more than one
  bool has_regions_ = false;  // some live layout
  bool spans_regions_ = false;
  std::optional<ring::Layout> shown_;      // see layout()
  std::vector<ring::RegionId> region_of_;  // by peer
  std::vector<PeerIndex> neighbours_;
  std::map<uint64_t, Spread> spreads_;
};

}  // namespace eddy::node
