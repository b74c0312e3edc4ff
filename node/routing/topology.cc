#include "node/routing/topology.h"

#include <algorithm>
#include <array>
#include <bit>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "node/routing/placement_builder.h"
#include "ring/machine.h"

namespace eddy::node {

namespace {

// What decides a quorum, without the rest, which would take allocations to copy.
BucketProperties QuorumPropertiesOf(const BucketProperties& bucket) {
  return {.consistency = bucket.consistency,
          .log = bucket.log,
          .gives_up_log = bucket.gives_up_log,
          .n = bucket.n,
          .r = bucket.r,
          .w = bucket.w,
          .pr = bucket.pr,
          .pw = bucket.pw,
          .sloppy = bucket.sloppy,
          .w_zones = bucket.w_zones};
}

std::unexpected<Error> StoredNowhere(const BucketProperties& bucket) {
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing done: the bucket has regions = \"{}\", and no such region holds "
                          "data: 'eddyctl region list' shows those that do",
                          FormatRegionShares(bucket.regions)));
}

}  // namespace

Topology::Topology(ring::Layout alone, Peers* peers) : peers_(peers) {
  Add(alone, kOfNewest);
  CHECK(others_.empty());
  NoteSwitches(0);
  FindRegions();
}

void Topology::Follow(const BucketTable& buckets) {
  CountReplicasSince(buckets.replicas_since());
  replicas_from_ = buckets.replicas_from();
  spreads_ = buckets.Spreads();
}

void Topology::Add(const ring::Layout& layout, uint8_t role) {
  Live live{.layout = layout, .peer_of = {}};
  for (const ring::Member& member : layout.members()) {
    const auto peer = peers_->Meet(member.id);
    CHECK(peer.has_value());  // layouts have far fewer members than there is room for
    live.peer_of.push_back(*peer);
    if (roles_.size() <= peer->value) roles_.resize(peer->value + size_t{1});
    roles_[peer->value] |= role;
    if (role == kOfNewest && member.leaving) roles_[peer->value] |= kLeaving;
    if (role == kOfNewest && *peer != kSelf) others_.push_back(*peer);
  }
  live_.push_back(std::move(live));
}

void Topology::Follow(const ring::LayoutHistory& history) {
  ++epoch_;
  live_.clear();
  others_.clear();
  roles_.clear();
  for (const ring::Layout& layout : history.live()) {
    Add(layout, &layout == &history.newest() ? kOfNewest : kOfOlder);
  }
  ring_epoch_ = history.epoch();
  reading_ = 0;
  in_use_.clear();
  if (!settled()) FollowTable(history.table());
  NoteSwitches(ring_epoch_);
  FindMachines();
  FindRegions();
  FindShownLayout(history);
  FindZones();
  // Who was sent away may not know it yet.
  for (uint16_t i = 1; i < peers_->size(); ++i) {
    const PeerIndex peer{i};
    peers_->Shun(peer, Has(peer, kOfOlder) && !IsMember(peer));
  }
}

void Topology::FollowTable(const ring::PartitionTable& table) {
  const uint64_t oldest = live_.front().layout.version();
  for (Live& live : live_) live.is_used = &live == &live_.back();
  for (const ring::PartitionState& state : table.states()) {
    const InUse used{.serving = state.serving - oldest,
                     .former = (state.former != 0 ? state.former : state.serving) - oldest};
    in_use_.push_back(used);
    live_[used.serving].is_used = live_[used.former].is_used = true;
    reading_ = std::max(reading_, used.serving);
  }
}

void Topology::NoteSwitches(ring::Epoch at) {
  switches_.resize(newest().partition_count());
  for (uint32_t i = 0; i < switches_.size(); ++i) {
    const uint64_t version = ReadBy({i}).layout.version();
    if (switches_[i].to != version || switches_[i].at == 0) switches_[i] = {version, at};
  }
}

void Topology::FindShownLayout(const ring::LayoutHistory& history) {
  shown_.reset();
  const ring::Layout& read = live_[reading_].layout;
  const ring::Layout::Region* const own = read.FindRegion(region());
  const ring::RegionId near =
      own != nullptr && own->holds_data() ? region() : read.first_region().id();
  std::map<size_t, ring::Layout> of_region;  // by place in `live_`
  const auto near_part = [&](size_t place) {
    const ring::Layout& whole = live_[place].layout;
    if (whole.regions().size() == 1) return &whole;
    if (!of_region.contains(place)) of_region.emplace(place, whole.Only(near));
    return &std::as_const(of_region.at(place));
  };
  if (std::ranges::all_of(in_use_, [&](const InUse& each) { return each.serving == reading_; })) {
    if (read.regions().size() > 1) shown_ = *near_part(reading_);
    return;
  }
  std::vector<const ring::Layout*> of_partitions;
  for (const InUse& each : in_use_) of_partitions.push_back(near_part(each.serving));
  shown_ = ring::Layout::Blend(of_partitions, [&](NodeId id) { return history.HasDeparted(id); });
}

void Topology::FindRegions() {
  has_regions_ = false;
  ring::RegionMask regions = 0;
  region_of_.assign(roles_.size(), {});
  for (const Live& live : live_) {
    has_regions_ |= live.layout.has_regions();
    for (size_t i = 0; i < live.peer_of.size(); ++i) {
      const ring::RegionId id = live.layout.RegionOf(live.layout.members()[i]).id();
      region_of_[live.peer_of[i].value] = id;
      regions |= ring::RegionBit(id);
    }
  }
  spans_regions_ = !std::has_single_bit(regions);
  neighbours_ = others_;
  std::erase_if(neighbours_, [&](PeerIndex peer) { return RegionOf(peer) != region(); });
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

void Topology::FindZones() {
  std::vector<size_t> zone_of(roles_.size());
  std::map<std::string_view, size_t> numbers;
  std::set<std::string_view> with_data;
  for (const Live& live : live_) {
    for (size_t i = 0; i < live.peer_of.size(); ++i) {
      const ring::Member& member = live.layout.members()[i];
      // A write has its quorum within one region.
      if (RegionOf(live.peer_of[i]) != region()) continue;
      zone_of[live.peer_of[i].value] = numbers.emplace(member.zone, numbers.size()).first->second;
      if (member.weight > 0) with_data.insert(member.zone);
    }
  }
  has_zones_ = with_data.size() > 1;
  peers_->SetZones(has_zones_ ? std::move(zone_of) : std::vector<size_t>());
}

bool Topology::IsOnMachineOf(PeerIndex peer, std::span<const PeerIndex> others) const {
  return std::ranges::any_of(
      others, [&](PeerIndex other) { return machine_of_[other.value] == machine_of_[peer.value]; });
}

const Spread* Topology::SpreadOf(ReplicaCount n) const {
  const auto found = n.spread() == 0 ? spreads_.end() : spreads_.find(n.spread());
  return found == spreads_.end() ? nullptr : &found->second;
}

template <class Visit>
void Topology::ForEachRegion(const Live& live, ReplicaCount n, Visit visit) const {
  const uint8_t count = CountsBefore(live) ? n.before() : n.now();
  const Spread* const spread = SpreadOf(n);
  std::span<const RegionShare> shares;
  if (spread != nullptr) shares = CountsBefore(live) ? spread->before : spread->now;
  for (const RegionShare& share : shares) {
    const ring::Layout::Region* const region = share.FindIn(live.layout);
    if (region != nullptr && region->holds_data()) visit(*region, share.n != 0 ? share.n : count);
  }
  if (!shares.empty()) return;
  if (spread != nullptr && spread->linearizable) return visit(live.layout.first_region(), count);
  for (const ring::Layout::Region& region : live.layout.regions()) {
    if (region.holds_data()) visit(region, count);
  }
}

ring::RegionMask Topology::RegionsIn(const Live& live, ReplicaCount n) const {
  ring::RegionMask regions = 0;
  ForEachRegion(live, n, [&](const ring::Layout::Region& region, uint8_t /*replicas*/) {
    regions |= ring::RegionBit(region.id());
  });
  return regions;
}

ring::RegionMask Topology::RegionsOf(ReplicaCount n) const {
  ring::RegionMask regions = 0;
  for (const Live& live : live_) {
    if (live.is_used) regions |= RegionsIn(live, n);
  }
  return regions;
}

Topology::RegionOrder Topology::OrderOf(const BucketProperties& bucket) const {
  RegionOrder order;
  ForEachRegion(live_[reading_], bucket.replicas(),
                [&](const ring::Layout::Region& region, uint8_t /*replicas*/) {
                  order.push_back(region.id());
                  if (!bucket.IsHome(region.name())) return;
                  std::rotate(order.begin(), std::prev(order.end()), order.end());
                });
  return order;
}

bool Topology::RunsInSeveralRegions(std::string_view name, const BucketProperties& bucket) const {
  return spans_regions_ && !bucket.one_order() && !BucketTable::HasHome(name, bucket) &&
         OrderOf(bucket).size() > 1;
}

bool Topology::IsAvailable(ring::RegionId region) const {
  const Live& read = live_[reading_];
  size_t holders = 0;
  size_t reachable = 0;
  for (size_t i = 0; i < read.peer_of.size(); ++i) {
    if (read.layout.members()[i].weight == 0 || RegionOf(read.peer_of[i]) != region) continue;
    ++holders;
    if (peers_->Reachable(read.peer_of[i])) ++reachable;
  }
  return 2 * reachable > holders;
}

bool Topology::ReachesMostOf(ring::RegionId region) const {
  std::vector<PeerIndex> members = live_.back().peer_of;
  std::erase_if(members, [&](PeerIndex peer) { return RegionOf(peer) != region; });
  const size_t machines = CountMachines(members);
  std::erase_if(members, [&](PeerIndex peer) { return !peers_->Reachable(peer); });
  return 2 * CountMachines(members) > machines;
}

std::optional<ring::RegionId> Topology::NearestRegion(ReplicaCount n) const {
  if (ring::HasRegion(RegionsIn(live_[reading_], n), region())) return region();
  std::optional<ring::RegionId> nearest;
  ForEachRegion(live_[reading_], n, [&](const ring::Layout::Region& other, uint8_t /*replicas*/) {
    if (!nearest || (!IsAvailable(*nearest) && IsAvailable(other.id()))) nearest = other.id();
  });
  return nearest;
}

Topology::List Topology::ListOf(const Live& live, ring::RegionId region,
                                ring::PartitionId partition, ReplicaCount n) const {
  List list;
  const bool of_all = IsLinearizable(n);
  ForEachRegion(live, n, [&](const ring::Layout::Region& each, uint8_t replicas) {
    if (!of_all && each.id() != region) return;
    for (const ring::MemberIndex member : each.PreferenceList(partition, replicas)) {
      list.push_back(member);
    }
  });
  return list;
}

void Topology::AddOwners(const Live& live, const List& list, std::vector<PeerIndex>* owners) {
  for (const ring::MemberIndex member : list) {
    const PeerIndex owner = live.peer_of[member.value];
    if (std::ranges::find(*owners, owner) == owners->end()) owners->push_back(owner);
  }
}

std::vector<PeerIndex> Topology::Owners(ring::PartitionId partition, ReplicaCount n) const {
  std::vector<PeerIndex> owners;
  for (const Live& live : live_) {
    if (Uses(partition, live)) AddOwners(live, ListOf(live, region(), partition, n), &owners);
  }
  if (owners.empty()) owners = AllOwners(partition, n);
  // The sender of a record counts their answers in a PlaceMask.
  if (owners.size() > Placement::kPlacesMax) {
    std::erase_if(owners, [this](PeerIndex owner) { return !IsMember(owner); });
    owners.resize(std::min(owners.size(), Placement::kPlacesMax));
  }
  return owners;
}

std::vector<PeerIndex> Topology::AllOwners(ring::PartitionId partition, ReplicaCount n) const {
  std::vector<PeerIndex> owners;
  for (const Live& live : live_) {
    if (!Uses(partition, live)) continue;
    for (const ring::Layout::Region& region : live.layout.regions()) {
      AddOwners(live, ListOf(live, region.id(), partition, n), &owners);
    }
  }
  return owners;
}

std::vector<std::vector<PeerIndex>> Topology::FarOwners(ring::PartitionId partition,
                                                        ReplicaCount n) const {
  std::vector<std::vector<PeerIndex>> lists;
  if (!spans_regions_ || IsLinearizable(n)) return lists;
  const Live& live = live_.back();
  ForEachRegion(live, n, [&](const ring::Layout::Region& other, uint8_t /*replicas*/) {
    if (other.id() == region()) return;
    AddOwners(live, ListOf(live, other.id(), partition, n), &lists.emplace_back());
  });
  return lists;
}

std::vector<PeerIndex> Topology::Readers(ring::PartitionId partition, ReplicaCount n) const {
  const Live& live = ReadBy(partition);
  std::vector<PeerIndex> readers;
  AddOwners(live, ListOf(live, NearestRegion(n).value_or(region()), partition, n), &readers);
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
  std::vector<PeerIndex> sources = CopyOf(partition, n).from;
  std::erase_if(sources, [&](PeerIndex source) { return source == kSelf || !IsMember(source); });
  return sources;
}

// A write that the removed replica shared with one survivor is then on that one and the new ones.
bool Topology::NarrowsZones(const Live& from, const List& before, const Live& to, const List& after,
                            ReplicaCount n) const {
  // A vote does not wait for a second zone.
  if (IsLinearizable(n)) return false;
  std::vector<PeerIndex> survivors;
  AddOwners(from, before, &survivors);
  if (std::erase_if(survivors, [&](PeerIndex each) { return !IsMember(each); }) == 0) return false;
  std::set<std::string_view> new_zones;
  std::set<std::string_view> zones;
  for (const ring::MemberIndex member : after) {
    const std::string& zone = to.layout.member(member).zone;
    zones.insert(zone);
    if (std::ranges::count(survivors, to.peer_of[member.value]) == 0) new_zones.insert(zone);
  }
  const auto shares_zone = [&](ring::MemberIndex member) {
    return IsMember(from.peer_of[member.value]) &&
           new_zones.contains(from.layout.member(member).zone);
  };
  return zones.size() > 1 && new_zones.size() == 1 && std::ranges::any_of(before, shares_zone);
}

ReplicaChange Topology::CopyOf(ring::PartitionId partition, ReplicaCount n) const {
  const auto has_self = [](const Live& live, const List& list) {
    return std::ranges::any_of(
        list, [&](ring::MemberIndex member) { return live.peer_of[member.value] == kSelf; });
  };
  const List newest = ListOf(live_.back(), region(), partition, n);
  if (!has_self(live_.back(), newest)) return {};
  const Live& read = ReadBy(partition);
  const List list = ListOf(read, region(), partition, n);
  if (has_self(read, list) && list.size() <= newest.size() &&
      !NarrowsZones(read, list, live_.back(), newest, n)) {
    return {};
  }
  ReplicaChange copy{.n = n};
  AddOwners(read, list, &copy.from);
  if (std::ranges::none_of(copy.from, [&](PeerIndex owner) { return IsMember(owner); })) {
    for (const ring::Layout::Region& other : read.layout.regions()) {
      AddOwners(read, ListOf(read, other.id(), partition, n), &copy.from);
    }
  }
  for (const ring::Layout::Region& each : live_.back().layout.regions()) {
    AddOwners(live_.back(), ListOf(live_.back(), each.id(), partition, n), &copy.to);
  }
  return copy;
}

void Topology::AddChanges(Between layouts, ring::PartitionId partition, ReplicaCount n,
                          std::vector<ReplicaChange>* changes) const {
  const Live& from = LiveOf(layouts.from);
  const Live& to = LiveOf(layouts.to);
  const auto regions = static_cast<ring::RegionMask>(RegionsIn(from, n) | RegionsIn(to, n));
  for (ring::RegionId id; id.value < ring::kRegionsMax; ++id.value) {
    if (!ring::HasRegion(regions, id)) continue;
    const List before = ListOf(from, id, partition, n);
    const List after = ListOf(to, id, partition, n);
    ReplicaChange change{.n = n, .narrows_zones = NarrowsZones(from, before, to, after, n)};
    AddOwners(from, before, &change.from);
    AddOwners(to, after, &change.to);
    if (!std::ranges::is_permutation(change.from, change.to)) changes->push_back(std::move(change));
    if (IsLinearizable(n)) break;
  }
}

bool Topology::ChangesRegions(Between layouts, ReplicaCount n) const {
  const auto regions_of = [&](uint64_t version) {
    std::vector<std::pair<ring::RegionId, std::string_view>> regions;
    const auto add = [&](const ring::Layout::Region& each, uint8_t /*replicas*/) {
      regions.emplace_back(each.id(), each.name());
    };
    const Live& live = LiveOf(version);
    ForEachRegion(live, n, add);
    ForEachRegion(live, ReplicaCount(), add);
    return regions;
  };
  return has_regions_ && regions_of(layouts.from) != regions_of(layouts.to);
}

void Topology::DropLeavingStandIns(Placement* placement) const {
  for (const PeerIndex peer : std::exchange(placement->stand_ins, {})) {
    if (!IsLeaving(peer)) placement->stand_ins.push_back(peer);
  }
}

template <class WalkOf>
Result<Topology::Placed> Topology::PlaceBy(const Live& read, ring::Token token,
                                           const BucketProperties& bucket,
                                           const wire::QuorumOptions& request,
                                           WalkOf walk_of) const {
  const std::span<const ring::MemberIndex> walk = walk_of(read);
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
  const ring::PartitionId partition = read.layout.PartitionOf(token);
  placement.epoch = ring_epoch_;
  placement.switched_at = switches_[partition.value].at;
  placement.linearizable = bucket.one_order();
  if ((has_zones_ || bucket.w_zones > 1) && !placement.linearizable) {
    placement.w_zones = bucket.w_zones;
  }
  // The future key leader takes over while the log still makes that safe.
  placement.ranks_as_eventual = bucket.log && bucket.gives_up_log;
  if (bucket.keeps_log()) placement.log_slot = ring::SlotOf(token);
  PlacementBuilder builder(machine_of_, &placement);
  const auto owners_in = [&](const Live& live, std::span<const ring::MemberIndex> its_walk) {
    const size_t n = bucket.n_before && CountsBefore(live) ? *bucket.n_before : bucket.n;
    return its_walk.first(std::min(n, its_walk.size()));
  };
  const auto quorums_of = [&](const Live& live) {
    return [&, of = &live](size_t machines) { return quorum_in(*of, machines).value_or(*quorum); };
  };
  builder.AddList(owners_in(read, walk), read.peer_of, {.w = quorum->w, .r = quorum->r},
                  quorums_of(read));
  for (const Live& live : live_) {
    if (&live == &read || !Uses(partition, live)) continue;
    const std::span<const ring::MemberIndex> its_walk = walk_of(live);
    if (its_walk.empty()) continue;
    // Of a layout that has too few members for what was asked, all of them.
    const size_t members = its_walk.size();
    const auto its_own = quorum_in(live, members);
    const auto of_members = [&](uint8_t figure) {
      return static_cast<uint8_t>(std::min<size_t>(figure, members));
    };
    const Placement::WriteSet set{.w = of_members(its_own ? its_own->w : quorum->w),
                                  .r = of_members(its_own ? its_own->r : quorum->r)};
    builder.AddList(owners_in(live, its_walk), live.peer_of, set, quorums_of(live));
  }
  builder.AddStandIns(walk, read.peer_of);
  if (!in_use_.empty()) {
    DropLeavingStandIns(&placement);
    placement.has_former = in_use_[partition.value].former != in_use_[partition.value].serving;
  }
  return placed;
}

Result<Topology::Placed> Topology::Place(ring::Token token, const BucketProperties& bucket,
                                         const wire::QuorumOptions& request) const {
  if (has_regions_ || bucket.spread != 0) {
    const auto nearest = NearestRegion(bucket.replicas());
    return nearest ? PlaceIn(*nearest, token, bucket, request) : StoredNowhere(bucket);
  }
  const ring::PartitionId partition = live_.front().layout.PartitionOf(token);
  return PlaceBy(ReadBy(partition), token, bucket, request,
                 [partition](const Live& live) { return live.layout.Walk(partition); });
}

Result<Topology::Placed> Topology::PlaceIn(ring::RegionId region, ring::Token token,
                                           const BucketProperties& bucket,
                                           const wire::QuorumOptions& request) const {
  const ring::PartitionId partition = newest().PartitionOf(token);
  const ReplicaCount n = bucket.replicas();
  BucketProperties there = QuorumPropertiesOf(bucket);
  const Live* read = nullptr;
  uint8_t most_replicas = 0;
  for (size_t i = 0; i < live_.size(); ++i) {
    if (!Uses(partition, live_[i])) continue;
    uint8_t replicas = 0;
    ForEachRegion(live_[i], n, [&](const ring::Layout::Region& each, uint8_t count) {
      if (!bucket.one_order() && each.id() != region) return;
      replicas = static_cast<uint8_t>(replicas + count);
    });
    if (replicas == 0) continue;
    if (read == nullptr || &live_[i] == &ReadBy(partition)) read = &live_[i];
    // A layout with a region that is being removed has more voters than the next, and all count.
    if (CountsBefore(live_[i])) {
      there.n_before = std::max(there.n_before.value_or(0), replicas);
    } else {
      there.n = most_replicas = std::max(most_replicas, replicas);
    }
  }
  if (read == nullptr) return StoredNowhere(bucket);
  std::array<List, 2>
      voters;  // by the layout that reads use, and by the one that was asked for last
  const auto walk_of = [&](const Live& live) -> std::span<const ring::MemberIndex> {
    if (bucket.one_order())
      return voters[&live == read ? 0 : 1] = ListOf(live, region, partition, n);
    if (&live != read && !ring::HasRegion(RegionsIn(live, n), region)) return {};
    return live.layout.FindRegion(region)->Walk(partition);
  };
  auto placed = PlaceBy(*read, token, there, request, walk_of);
  if (placed && bucket.one_order()) {
    placed->placement.votes_across_regions = !std::has_single_bit(RegionsOf(n));
  } else if (placed) {
    placed->placement.other_regions = ring::WithoutRegion(RegionsOf(n), region);
  }
  return placed;
}

std::optional<uint8_t> Topology::LeastWriteQuorum(const BucketProperties& bucket,
                                                  ring::RegionMask regions) const {
  std::optional<uint8_t> least;
  for (ring::RegionId region; region.value < ring::kRegionsMax; ++region.value) {
    if (!ring::HasRegion(regions, region)) continue;
    const auto placed = PlaceIn(region, {}, bucket, {});
    if (placed) least = std::min(placed->quorum.w, least.value_or(UINT8_MAX));
  }
  return least;
}

}  // namespace eddy::node
