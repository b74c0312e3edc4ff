#include "server/insight/verdict/bucket_health.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "node/routing/placement_builder.h"
#include "ring/machine.h"
#include "server/insight/verdict/liveness.h"
#include "server/insight/verdict/regions.h"

namespace eddy::insight {

namespace {

using MemberList = std::vector<ring::MemberIndex>;

// What the clients of one ready node can use.
struct Vantage {
  std::string region;
  std::set<NodeId> reached;
  std::set<NodeId> writable;  // those of them with disk space
  bool is_promoted = false;

  friend auto operator<=>(const Vantage&, const Vantage&) = default;
};

std::set<Vantage> VantagesOf(const std::vector<NodeView>& views) {
  std::set<NodeId> full;
  for (const NodeView& view : views) {
    if (IsOutOfSpace(view)) full.insert(view.member.id);
  }
  std::set<Vantage> vantages;
  for (const NodeView& view : views) {
    if (!view.ready()) continue;
    const std::set<NodeId> reached = ReachedBy(view, views);
    Vantage vantage{.region = view.member.region,
                    .reached = reached,
                    .writable = reached,
                    .is_promoted = IsPromoted(view)};
    for (const NodeId id : full) vantage.writable.erase(id);
    vantages.insert(std::move(vantage));
  }
  if (vantages.empty()) vantages.emplace();
  return vantages;
}

// The members of all live layouts, numbered as the peers of a node.
struct NumberedPeers {
  explicit NumberedPeers(const BucketRules& rules) {
    std::map<NodeId, node::PeerIndex> peers;
    std::map<std::string_view, size_t> machines;
    for (const ring::Layout& layout : rules.layouts) {
      peer_of.emplace_back();
      for (const ring::Member& member : layout.members()) {
        const auto [peer, is_new] =
            peers.emplace(member.id, node::PeerIndex{static_cast<uint16_t>(ids.size())});
        peer_of.back().push_back(peer->second);
        if (!is_new) continue;
        ids.push_back(member.id);
        zones.push_back(member.zone);
        machine_of.push_back(
            machines.emplace(ring::MachineOf(member.name), machines.size()).first->second);
      }
    }
    const auto shares = [](const ring::Layout& each) {
      return ring::ShareMachines(each.members());
    };
    if (std::ranges::none_of(rules.layouts, shares)) machine_of.clear();
  }

  std::vector<NodeId> ids;
  std::vector<std::string_view> zones;
  std::vector<size_t> machine_of;
  std::vector<std::vector<node::PeerIndex>> peer_of;  // by layout and member
};

// A group of one live layout.
struct LiveGroup {
  size_t layout = 0;
  const ReplicaGroup* group = nullptr;
};

// The replicas of one partition as a coordinator places them. Reads use the first of the groups.
class ReplicaSet {
 public:
  ReplicaSet(const BucketRules& rules, const NumberedPeers& peers, const BucketClass& buckets,
             std::span<const LiveGroup> groups, ring::PartitionId partition)
      : peers_(peers),
        layout_(rules.layouts[groups.front().layout]),
        group_(*groups.front().group),
        primaries_(group_.ReplicasOf(layout_, partition)),
        is_strict_(!buckets.sloppy || group_.quorums.back().pr > 1) {
    node::PlacementBuilder builder(peers.machine_of, &placement_);
    for (size_t i = 0; i < groups.size(); ++i) {
      const LiveGroup& each = groups[i];
      const MemberList owners = each.group->ReplicasOf(rules.layouts[each.layout], partition);
      const auto possible = [&](size_t figure) {
        return static_cast<uint8_t>(i > 0 ? std::min(figure, owners.size()) : figure);
      };
      const QuorumRule& quorum = each.group->quorums.back();
      const node::Placement::WriteSet set{.w = possible(quorum.w), .r = possible(quorum.r)};
      const auto quorum_of = [&](size_t machines) { return each.group->quorums[machines - 1]; };
      builder.AddList(owners, peers.peer_of[each.layout], set, quorum_of);
    }
    if (buckets.sloppy && group_.shares.size() == 1) {
      builder.AddStandIns(layout_.FindRegion(group_.shares.front().region)->Walk(partition),
                          peers.peer_of[groups.front().layout]);
    }
    if (!rules.in_use.empty()) DropDepartingFallbacks(rules.layouts.back());
    placement_.linearizable = buckets.linearizable;
    placement_.w_zones = static_cast<uint8_t>(buckets.w_zones);
    machines_ = static_cast<size_t>(placement_.MachinesOf(readers()));
  }

  Service Reads(const std::set<NodeId>& up) const {
    if (placement_.linearizable) {
      return placement_.IsWriteQuorum(Owners(up)) ? Service::kServed : Service::kRefused;
    }
    if (is_strict_ && !ReachesOtherLists(Owners(up))) return Service::kRefused;
    const node::PlaceMask primaries = Owners(up) & readers();
    if (Reaches(primaries, &QuorumRule::r)) return Service::kServed;
    // Without any primary replica, a node does not claim that the key is absent.
    const bool with_fallbacks = primaries != 0 && Reaches(primaries, &QuorumRule::pr) &&
                                Reaches(primaries, &QuorumRule::r, Fallbacks(up));
    return with_fallbacks ? Service::kFallback : Service::kRefused;
  }

  Service Writes(const Vantage& vantage) const {
    const auto pw = static_cast<uint8_t>(group_.quorums.back().pw);
    const node::PlaceMask owners = Owners(vantage.writable);
    if (!SpansZones(vantage.writable, /*with_fallbacks=*/true)) return Service::kRefused;
    if (placement_.Suffices(owners, 0, pw)) {
      return SpansZones(vantage.writable, /*with_fallbacks=*/false) ? Service::kServed
                                                                    : Service::kFallback;
    }
    // A node with a full disk keeps its clients' writes if it reaches no other primary replica.
    const int primaries = node::CountPlaces(Owners(vantage.reached) & readers());
    const bool is_alone =
        primaries == 0 ? Fallbacks(vantage.writable) < Fallbacks(vantage.reached) : primaries == 1;
    if ((owners & readers()) == 0 && is_alone) return Service::kRefused;
    const node::PlaceMask held = placement_.PlacesOfStandIns(owners, Fallbacks(vantage.writable));
    return placement_.Suffices(owners, held, pw) ? Service::kFallback : Service::kRefused;
  }

  Tolerance Serving(const std::set<NodeId>& up) const {
    MemberList writers = primaries_;
    for (const node::PeerIndex peer : placement_.stand_ins) {
      writers.push_back(*layout_.IndexOf(peers_.ids[peer.value]));
    }
    Tolerance tolerance = ToleranceOf(layout_, writers, up, NeededFor(&QuorumRule::w));
    tolerance.Lower(ToleranceOf(layout_, primaries_, up, NeededFor(&QuorumRule::r)));
    tolerance.Lower(ToleranceOf(layout_, primaries_, up, NeededFor(&QuorumRule::pw)));
    if (placement_.w_zones > 1) {
      // Each zone may hang on a single node.
      const auto spare = static_cast<uint32_t>(std::max<size_t>(CountZones(up, true), 2) - 2);
      tolerance.Lower({.nodes = spare, .zones = spare});
    }
    return tolerance;
  }

  // So many must remain that every write quorum has one of them.
  Tolerance Kept(const std::set<NodeId>& up) const {
    const Needed w = NeededFor(&QuorumRule::w);
    return ToleranceOf(layout_, primaries_, up,
                       {.members = primaries_.size() + 1 - std::min(w.members, primaries_.size()),
                        .machines = machines_ + 1 - w.machines});
  }

 private:
  using Figure = size_t QuorumRule::*;

  // As node::Topology::DropLeavingStandIns.
  void DropDepartingFallbacks(const ring::Layout& newest) {
    for (const node::PeerIndex peer : std::exchange(placement_.stand_ins, {})) {
      const ring::Member* const member = newest.Find(peers_.ids[peer.value]);
      if (member == nullptr || !member->leaving) placement_.stand_ins.push_back(peer);
    }
  }

  node::PlaceMask readers() const { return placement_.write_sets[0].places; }

  // As node::GetOp::AskHeirs.
  bool ReachesOtherLists(node::PlaceMask owners) const {
    const auto sets = std::span(placement_.write_sets);
    return std::ranges::all_of(sets.subspan(1), [&](const node::Placement::WriteSet& set) {
      return (set.r == 1 && sets[0].r == 1) || placement_.IsReadQuorumOf(set, owners);
    });
  }

  node::PlaceMask Owners(const std::set<NodeId>& up) const {
    node::PlaceMask places = 0;
    for (size_t place = 0; place < placement_.replicas.size(); ++place) {
      if (up.contains(peers_.ids[placement_.replicas[place].value]))
        places |= node::PlaceBit(place);
    }
    return places;
  }

  size_t CountZones(const std::set<NodeId>& up, bool with_fallbacks) const {
    std::set<std::string_view> zones;
    const auto add = [&](node::PeerIndex peer) {
      if (up.contains(peers_.ids[peer.value])) zones.insert(peers_.zones[peer.value]);
    };
    std::ranges::for_each(placement_.replicas, add);
    if (with_fallbacks) std::ranges::for_each(placement_.stand_ins, add);
    return zones.size();
  }

  bool SpansZones(const std::set<NodeId>& up, bool with_fallbacks) const {
    return placement_.w_zones < 2 || CountZones(up, with_fallbacks) >= 2;
  }

  size_t Fallbacks(const std::set<NodeId>& up) const {
    const auto is_up = [&](node::PeerIndex peer) { return up.contains(peers_.ids[peer.value]); };
    return static_cast<size_t>(std::ranges::count_if(placement_.stand_ins, is_up));
  }

  Needed NeededFor(Figure figure) const {
    return {.members = group_.quorums.back().*figure,
            .machines = std::min(group_.quorums[machines_ - 1].*figure, machines_)};
  }

  bool Reaches(node::PlaceMask places, Figure figure, size_t fallbacks = 0) const {
    const Needed needed = NeededFor(figure);
    return static_cast<size_t>(node::CountPlaces(places)) + fallbacks >= needed.members &&
           static_cast<size_t>(placement_.MachinesOf(places)) + fallbacks >= needed.machines;
  }

  const NumberedPeers& peers_;
  const ring::Layout& layout_;
  const ReplicaGroup& group_;
  const MemberList primaries_;
  const bool is_strict_;
  node::Placement placement_;
  size_t machines_ = 0;  // of the primaries
};

const std::string& RegionOfGroup(const ReplicaGroup& group) { return group.shares.front().region; }

// As node::Topology::IsAvailable.
bool IsRegionAvailable(const ring::Layout& layout, const std::string& region,
                       const std::set<NodeId>& reached) {
  size_t holders = 0;
  size_t up = 0;
  for (const ring::Member& member : layout.members()) {
    if (member.region != region || member.weight == 0) continue;
    ++holders;
    if (reached.contains(member.id)) ++up;
  }
  return 2 * up > holders;
}

// Where the requests of one node's clients go, for the partitions that read by one layout. Requires
// a bucket that some region stores by it.
class BucketRoute {
 public:
  BucketRoute(const BucketRules& rules, size_t reading, const BucketClass& buckets,
              const Vantage& vantage)
      : rules_(rules), reading_(reading), peers_(rules), buckets_(buckets), vantage_(vantage) {
    const std::vector<ReplicaGroup>& groups = buckets.groups[reading];
    for (const ReplicaGroup& group : groups) {
      if (IsRegionAvailable(rules.layouts[reading], RegionOfGroup(group), vantage.reached)) {
        available_.push_back(&group);
      }
      if (!buckets.has_home && RegionOfGroup(group) == vantage.region) group_ = &group;
    }
    if (group_ == nullptr) group_ = available_.empty() ? &groups.front() : available_.front();
    lacks_vote_ = buckets.needs_vote && groups.size() > 1 && !vantage.is_promoted &&
                  !rules.layouts.back().IsMajority(vantage.reached);
  }

  PartitionService Serve(ring::PartitionId partition) const {
    if (lacks_vote_) return {.reads = Service::kRefused, .writes = Service::kRefused};
    const ReplicaSet replicas = ReplicasOf(reading_, *group_, partition);
    PartitionService service{.reads = replicas.Reads(vantage_.reached),
                             .writes = replicas.Writes(vantage_)};
    if (!MeetsRegionQuorum(partition)) service.writes = Service::kRefused;
    return service;
  }

 private:
  ring::RegionId RegionIdOf(size_t layout, const ReplicaGroup& group) const {
    return rules_.layouts[layout].FindRegion(RegionOfGroup(group))->id();
  }

  // While data moves, a write needs a quorum in every layout that its partition uses.
  ReplicaSet ReplicasOf(size_t layout, const ReplicaGroup& group,
                        ring::PartitionId partition) const {
    std::vector<LiveGroup> groups = {{layout, &group}};
    for (size_t other = 0; other < rules_.layouts.size(); ++other) {
      if (other == layout || !rules_.Uses(partition, other)) continue;
      const auto same = std::ranges::find_if(buckets_.groups[other], [&](const ReplicaGroup& each) {
        return buckets_.linearizable || RegionIdOf(other, each) == RegionIdOf(layout, group);
      });
      if (same != buckets_.groups[other].end()) groups.push_back({other, &*same});
    }
    return {rules_, peers_, buckets_, groups, partition};
  }

  bool MeetsRegionQuorum(ring::PartitionId partition) const {
    if (buckets_.w_regions == 1) return true;
    const auto stores = [&](const ReplicaGroup* group) {
      return ReplicasOf(reading_, *group, partition).Writes(vantage_) != Service::kRefused;
    };
    return std::cmp_greater_equal(std::ranges::count_if(available_, stores), buckets_.w_regions);
  }

  const BucketRules& rules_;
  const size_t reading_;
  const NumberedPeers peers_;
  const BucketClass& buckets_;
  const Vantage& vantage_;
  std::vector<const ReplicaGroup*> available_;
  const ReplicaGroup* group_ = nullptr;
  bool lacks_vote_ = false;
};

std::vector<ring::PartitionId> PartitionsWithKeys(const BucketRules& rules,
                                                  const BucketClass& buckets) {
  if (buckets.partition) return {*buckets.partition};
  std::vector<ring::PartitionId> all(rules.layouts[rules.reading].partition_count());
  for (uint32_t i = 0; i < all.size(); ++i) all[i].value = i;
  return all;
}

std::vector<PartitionService> ServiceFrom(const std::set<Vantage>& vantages,
                                          const BucketRules& rules, const BucketClass& buckets) {
  const std::vector<ring::PartitionId> partitions = PartitionsWithKeys(rules, buckets);
  std::vector<PartitionService> services(partitions.size());
  for (const Vantage& vantage : vantages) {
    std::map<size_t, BucketRoute> routes;  // by the layout of their reads
    for (size_t i = 0; i < partitions.size(); ++i) {
      const size_t reading = rules.ReadBy(partitions[i]);
      PartitionService service{.reads = Service::kRefused, .writes = Service::kRefused};
      if (!buckets.groups[reading].empty()) {
        const auto route = routes.try_emplace(reading, rules, reading, buckets, vantage).first;
        service = route->second.Serve(partitions[i]);
      }
      services[i].reads = std::max(services[i].reads, service.reads);
      services[i].writes = std::max(services[i].writes, service.writes);
    }
  }
  for (size_t i = 0; i < partitions.size() && !buckets.groups[rules.reading].empty(); ++i) {
    const ring::Token token =
        ring::TokensOf(partitions[i], rules.layouts[rules.reading].partition_bits()).first;
    services[i].is_lost = buckets.loss.Contains(token);
    if (buckets.loss.Refuses(token)) services[i].reads = services[i].writes = Service::kRefused;
  }
  return services;
}

void JudgeTolerance(const BucketRules& rules, const std::vector<NodeView>& views,
                    BucketVerdict* verdict) {
  std::set<NodeId> ready;
  std::set<NodeId> writable;
  std::set<std::string> regions;
  for (const NodeView& view : views) {
    if (!view.ready()) continue;
    ready.insert(view.member.id);
    regions.insert(view.member.region);
    if (!IsOutOfSpace(view)) writable.insert(view.member.id);
  }
  const BucketClass& buckets = verdict->buckets;
  const NumberedPeers peers(rules);
  Tolerance serving{.nodes = UINT32_MAX, .zones = UINT32_MAX};
  Tolerance kept = serving;
  for (size_t layout = 0; layout < rules.layouts.size(); ++layout) {
    for (const ReplicaGroup& group : buckets.groups[layout]) {
      // The clients of a region that is down use the other regions.
      if (!buckets.linearizable && !regions.contains(RegionOfGroup(group))) continue;
      const LiveGroup live{layout, &group};
      for (const ring::PartitionId partition : PartitionsWithKeys(rules, buckets)) {
        if (!rules.Uses(partition, layout)) continue;
        const ReplicaSet replicas(rules, peers, buckets, {&live, 1}, partition);
        serving.Lower(replicas.Serving(writable));
        if (layout == rules.ReadBy(partition)) kept.Lower(replicas.Kept(ready));
      }
    }
  }
  if (kept.nodes == UINT32_MAX) return;
  verdict->serving = serving;
  verdict->kept = kept;
}

void DescribePlacement(const BucketRules& rules, BucketVerdict* verdict) {
  const BucketClass& buckets = verdict->buckets;
  verdict->shares = SharesOf(rules, buckets);
  if (verdict->is_stored) verdict->region_loss = RegionLoss::kNothing;
  for (const ReplicaGroup::Share& share : verdict->shares) {
    verdict->region_loss = std::max(verdict->region_loss, LossWith(rules, buckets, share.region));
  }
  if (!buckets.partition) return;
  const size_t reading = rules.ReadBy(*buckets.partition);
  const ring::Layout& layout = rules.layouts[reading];
  for (const ReplicaGroup& group : buckets.groups[reading]) {
    for (const ring::MemberIndex member : group.ReplicasOf(layout, *buckets.partition)) {
      verdict->replicas.push_back(layout.member(member).name);
    }
  }
}

}  // namespace

std::vector<PartitionService> ServiceOf(const BucketRules& rules, const BucketClass& buckets,
                                        const std::vector<NodeView>& views) {
  return ServiceFrom(VantagesOf(views), rules, buckets);
}

std::vector<BucketVerdict> JudgeBuckets(const BucketRules& rules,
                                        const std::vector<NodeView>& views) {
  const std::set<Vantage> vantages = VantagesOf(views);
  std::vector<BucketVerdict> verdicts;
  for (const BucketClass& buckets : rules.classes) {
    BucketVerdict verdict{
        .buckets = buckets, .is_stored = !buckets.groups[rules.reading].empty(), .worst = {}};
    for (const PartitionService& service : ServiceFrom(vantages, rules, buckets)) {
      verdict.worst.reads = std::max(verdict.worst.reads, service.reads);
      verdict.worst.writes = std::max(verdict.worst.writes, service.writes);
      verdict.worst.is_lost |= service.is_lost;
      if (service.is_impaired()) ++verdict.partitions_impaired;
      verdict.is_partial |= !service.is_impaired();
    }
    DescribePlacement(rules, &verdict);
    if (buckets.loss.region.empty()) JudgeTolerance(rules, views, &verdict);
    if (verdict.worst.is_impaired()) verdict.serving = {};
    verdicts.push_back(std::move(verdict));
  }
  return verdicts;
}

bool HasKeysWithoutReplica(const BucketRules& rules, const std::vector<NodeView>& views) {
  std::set<NodeId> answering;
  for (const NodeView& view : views) {
    if (IsUp(view, views)) answering.insert(view.member.id);
  }
  for (const BucketClass& buckets : rules.classes) {
    for (const ring::PartitionId partition : PartitionsWithKeys(rules, buckets)) {
      const ring::Layout& layout = rules.layouts[rules.ReadBy(partition)];
      const std::vector<ReplicaGroup>& groups = buckets.groups[rules.ReadBy(partition)];
      if (groups.empty()) continue;
      const auto has_replica = [&](const ReplicaGroup& group) {
        return std::ranges::any_of(
            group.ReplicasOf(layout, partition),
            [&](ring::MemberIndex each) { return answering.contains(layout.member(each).id); });
      };
      if (std::ranges::none_of(groups, has_replica)) return true;
    }
  }
  return false;
}

}  // namespace eddy::insight
