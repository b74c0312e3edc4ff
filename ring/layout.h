// A layout says who holds what: the members, the ring's partitions and the owners of each. It is an
// immutable value that every member knows in the same bytes; whoever changes it makes the next
// version. The owners are planned (ring/planner.h). Who comes after them is found by walking the
// ring (Dynamo section 4.2 and 4.3), and a preference list is the beginning of such a walk.
// Invariants: see Make. Safe to read from any thread.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/status.h"
#include "ring/member.h"
#include "ring/partition.h"
#include "ring/region.h"
#include "ring/token.h"

namespace eddy::ring {

inline constexpr size_t kMembersMax = 1024;
// How many distinct members of each walk are kept: a bucket's n and its fallbacks fit in here.
inline constexpr size_t kWalkMax = 16;

// A member's place in Layout::members(). It means nothing in another layout.
struct MemberIndex {
  uint16_t value = 0;

  friend auto operator<=>(const MemberIndex&, const MemberIndex&) = default;
};

struct RegionParts {
  RegionId id;
  std::string name;
  // As in LayoutParts, among the members of this region. Empty if none of them has weight.
  std::vector<MemberIndex> owners = {};

  friend bool operator==(const RegionParts&, const RegionParts&) = default;
};

// What a layout is made of.
struct LayoutParts {
  uint64_t version = 1;
  // The digest of this cluster's version 1, which names the cluster for ever: members have random
  // ids, so no two clusters have the same. Zero in version 1 itself.
  Digest origin = {};
  unsigned partition_bits = kPartitionBitsDefault;
  std::vector<Member> members;  // in ascending order of their ids
  // By the partitions' numbers, as many for each: 1 to kWalkMax, in the order of the walk.
  std::vector<MemberIndex> owners;
  // Instead of `owners`, in the order in which they were added. Empty if the cluster is the one
  // region that it began as, with the id 0 and no name.
  std::vector<RegionParts> regions = {};

  friend bool operator==(const LayoutParts&, const LayoutParts&) = default;
};

// Whether a layout can have these members: kInvalidArgument, with a text that names the culprit,
// unless there are 1 to kMembersMax, in ascending order of ids that are all different and not none;
// names are all different, 1 to 64 bytes of [A-Za-z0-9_.-]; zones are like names but may be empty
// and shared, and so are regions; at least one weight is not 0 and none is over kMemberWeightMax;
// and hosts are within their limit; and who is leaving has weight 0.
Status CheckMembers(const std::vector<Member>& members);
// Those of these rules that concern one member.
Status CheckMember(const Member& member);

class Layout {
 public:
  // One region's part of the ring.
  class Region {
   public:
    RegionId id() const { return id_; }
    const std::string& name() const { return name_; }
    // False for an arbiter, and for a region whose members are all leaving.
    bool holds_data() const { return walk_length_ > 0; }
    // As Layout::Walk, among the members of this region.
    std::span<const MemberIndex> Walk(PartitionId partition) const {
      return std::span(walks_).subspan(partition.value * walk_length_, walk_length_);
    }
    std::span<const MemberIndex> PreferenceList(PartitionId partition, size_t n) const {
      return Walk(partition).first(n < walk_length_ ? n : walk_length_);
    }

   private:
    friend class Layout;

    RegionId id_;
    std::string name_;
    size_t walk_length_ = 0;
    std::vector<MemberIndex> walks_;  // walk_length_ for each partition
  };

  // kInvalidArgument, with a text that names the culprit, unless CheckMembers accepts the members,
  // the version is not 0, the origin is zero in version 1 and only there, and every partition has
  // owners among the members, whose weight is not 0: each once, and distinct zones first, as Walk
  // has them.
  static Result<Layout> Make(LayoutParts parts);
  // Likewise for the parts of a Blend, as a client receives them. Its partitions are of layouts
  // with different zones, so their owners may come in any order. Requires parts without regions.
  static Result<Layout> MakeBlend(LayoutParts parts);

  // The canonical encoding: equal layouts have equal bytes, so digests can be compared. Integers
  // are varints but for ids and digests (big-endian); strings are preceded by their length.
  //   layout := format version origin_high origin_low partition_bits member_count member*
  //             owners_each owner*
  //   member := id_high id_low name zone weight leaving(0 or 1) host native peer resp http
  //   owner  := index of the member
  // Format 1 has one owner for each partition, and no owners_each; format 2 has more than one.
  // Format 3 has regions. After the members it goes on:
  //   region_count (region_id name owners_each owner*)* region_id*      the last, of each member
  const std::string& Encode() const { return encoded_; }
  // kCorruption unless the bytes are what Encode() gives for some layout; kWrongCluster for a
  // format that this version does not know.
  static Result<Layout> Decode(std::string_view bytes);
  // XXH3 of the encoding.
  Digest digest() const { return digest_; }

  const LayoutParts& parts() const { return parts_; }
  uint64_t version() const { return parts_.version; }
  // What every version of one cluster has in common: of version 1 its own digest.
  Digest origin() const { return parts_.version == 1 ? digest_ : parts_.origin; }
  unsigned partition_bits() const { return parts_.partition_bits; }
  uint32_t partition_count() const { return PartitionCount(parts_.partition_bits); }
  PartitionId PartitionOf(Token token) const {
    return ring::PartitionOf(token, parts_.partition_bits);
  }

  // Sorted by id.
  const std::vector<Member>& members() const { return parts_.members; }
  const Member& member(MemberIndex index) const { return parts_.members[index.value]; }
  // Null if the id is not a member's.
  const Member* Find(NodeId id) const;
  std::optional<MemberIndex> IndexOf(NodeId id) const;

  // At least one, in the order in which they were added.
  const std::vector<Region>& regions() const { return regions_; }
  // Whether it has a second region or a named one, which version 0.1 cannot read.
  bool has_regions() const { return !parts_.regions.empty(); }
  // Null: there is none such.
  const Region* FindRegion(RegionId id) const;
  const Region* FindRegion(std::string_view name) const;
  const Region& RegionOf(const Member& member) const { return *FindRegion(member.region); }
  // The first one that holds data. OwnerOf, Walk and PreferenceList are about this region.
  const Region& first_region() const { return regions_[first_region_]; }
  // The same layout as if the members of all other regions had weight 0. Requires that the region
  // holds data.
  Layout Only(RegionId region) const;
  // One layout in which each partition has the walk that `of_partitions` gives it, to tell clients
  // where its reads go. It has the oldest of their versions, and all their members except the
  // departed ones, which must be no replicas. Its encoding has only the first replicas. Requires
  // the same regions with data in all of them.
  static Layout Blend(std::span<const Layout* const> of_partitions,
                      const std::function<bool(NodeId)>& has_departed);
  // Whether the voters are a majority of the machines (ring/machine.h) in more than half of the
  // regions, or in exactly half that include the one that was added first.
  bool IsMajority(const std::set<NodeId>& voters) const;
  // The same for whole regions.
  bool IsMajorityOfRegions(RegionMask regions) const;

  // The first one.
  MemberIndex OwnerOf(PartitionId partition) const { return Walk(partition).front(); }

  // The partition's owners, then the members met when the ring is walked clockwise from it, where
  // each partition stands for its first owner. Each member once, and distinct zones first: a first
  // round takes one member of each zone as the walk meets them, a second round the second member of
  // each zone, and so on (section 4.6: the nodes of a list are spread across data centres). Members
  // that are never met count as met last, in the order of their ids. Holds the first kWalkMax, or
  // all that have weight if they are fewer. Borrowed from the layout.
  std::span<const MemberIndex> Walk(PartitionId partition) const {
    return first_region().Walk(partition);
  }
  // The preference list for n replicas: the first min(n, members with weight, kWalkMax) of the
  // walk, so that the list for n begins the list for n + 1. What follows in the walk are the
  // fallbacks, in their order.
  std::span<const MemberIndex> PreferenceList(PartitionId partition, size_t n) const {
    return first_region().PreferenceList(partition, n);
  }

  friend bool operator==(const Layout& a, const Layout& b) { return a.parts_ == b.parts_; }

 private:
  explicit Layout(LayoutParts parts);
  static std::string EncodeParts(const LayoutParts& parts);
  // Gives one of this layout's regions the walks for Blend, and returns their first members.
  std::vector<MemberIndex> BlendWalks(std::span<const Layout* const> of_partitions,
                                      Region* region) const;

  LayoutParts parts_;
  std::string encoded_;  // kept: all news of layouts is told and compared by it
  Digest digest_;
  std::vector<NodeId> ids_;  // of parts_.members, close together: they are looked for all the time
  std::vector<Region> regions_;
  size_t first_region_ = 0;
};

// The parts of a layout without regions in which only the members of `region` have weight. The
// members keep their indexes.
LayoutParts PartsOfRegion(const LayoutParts& parts, const RegionParts& region);

}  // namespace eddy::ring
