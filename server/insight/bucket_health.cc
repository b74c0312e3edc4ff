#include "server/insight/bucket_health.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "ring/machine.h"
#include "server/insight/regions.h"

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

bool IsOnMachineAmong(const ring::Layout& layout, ring::MemberIndex member,
                      std::span<const ring::MemberIndex> others) {
  const std::string_view machine = ring::MachineOf(layout.member(member).name);
  return std::ranges::any_of(others, [&](ring::MemberIndex other) {
    return ring::MachineOf(layout.member(other).name) == machine;
  });
}

size_t MachinesAmong(const ring::Layout& layout, std::span<const ring::MemberIndex> members) {
  size_t machines = 0;
  for (size_t i = 0; i < members.size(); ++i) {
    if (!IsOnMachineAmong(layout, members[i], members.first(i))) ++machines;
  }
  return machines;
}

// The replicas of one partition in one group, chosen as by node::Topology.
class ReplicaSet {
 public:
  ReplicaSet(const ring::Layout& layout, const ReplicaGroup& group, bool sloppy,
             ring::PartitionId partition)
      : layout_(layout), of_members_(group.quorums.back()) {
    for (const ReplicaGroup::Share& share : group.shares) {
      const auto walk = layout.FindRegion(share.region)->Walk(partition);
      for (const ring::MemberIndex member : walk.first(share.replicas))
        primaries_.push_back(member);
      if (!sloppy) continue;
      for (const ring::MemberIndex member : walk.subspan(share.replicas)) {
        if (IsOnMachineAmong(layout, member, primaries_) ||
            IsOnMachineAmong(layout, member, fallbacks_)) {
          continue;
        }
        fallbacks_.push_back(member);
      }
    }
    machines_ = MachinesAmong(layout, primaries_);
    of_machines_ = group.quorums[machines_ - 1];
  }

  Service Reads(const std::set<NodeId>& up) const {
    const MemberList primaries = Among(primaries_, up);
    if (Reaches(primaries, &QuorumRule::r)) return Service::kServed;
    // Without any primary replica, a node does not claim that the key is absent.
    const bool with_fallbacks = !primaries.empty() && Reaches(primaries, &QuorumRule::pr) &&
                                Reaches(primaries, &QuorumRule::r, Among(fallbacks_, up).size());
    return with_fallbacks ? Service::kFallback : Service::kRefused;
  }

  Service Writes(const Vantage& vantage) const {
    const std::set<NodeId>& up = vantage.writable;
    MemberList places = Among(primaries_, up);
    if (Reaches(places, &QuorumRule::w)) return Service::kServed;
    if (!Reaches(places, &QuorumRule::pw)) return Service::kRefused;
    // A node with a full disk hands its clients' writes to a primary replica, but to no fallback.
    const auto has_full_disk = [&](const MemberList& members) {
      return Among(members, up).size() < Among(members, vantage.reached).size();
    };
    if (places.empty() && (has_full_disk(primaries_) || has_full_disk(fallbacks_))) {
      return Service::kRefused;
    }
    // A fallback node counts as the replica whose hint it holds.
    size_t fallbacks = Among(fallbacks_, up).size();
    for (const ring::MemberIndex member : primaries_) {
      if (fallbacks == 0 || up.contains(layout_.member(member).id)) continue;
      places.push_back(member);
      --fallbacks;
    }
    return Reaches(places, &QuorumRule::w) ? Service::kFallback : Service::kRefused;
  }

  bool HasPrimaryAmong(const std::set<NodeId>& up) const { return !Among(primaries_, up).empty(); }

  Tolerance Serving(const std::set<NodeId>& up) const {
    MemberList writers = primaries_;
    writers.insert(writers.end(), fallbacks_.begin(), fallbacks_.end());
    Tolerance tolerance = ToleranceOf(layout_, writers, up, NeededFor(&QuorumRule::w));
    tolerance.Lower(ToleranceOf(layout_, primaries_, up, NeededFor(&QuorumRule::r)));
    tolerance.Lower(ToleranceOf(layout_, primaries_, up, NeededFor(&QuorumRule::pw)));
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

  MemberList Among(MemberList members, const std::set<NodeId>& up) const {
    std::erase_if(members,
                  [&](ring::MemberIndex each) { return !up.contains(layout_.member(each).id); });
    return members;
  }
  Needed NeededFor(Figure figure) const {
    return {.members = of_members_.*figure, .machines = std::min(of_machines_.*figure, machines_)};
  }
  bool Reaches(const MemberList& members, Figure figure, size_t fallbacks = 0) const {
    const Needed needed = NeededFor(figure);
    return members.size() + fallbacks >= needed.members &&
           MachinesAmong(layout_, members) + fallbacks >= needed.machines;
  }

  const ring::Layout& layout_;
  MemberList primaries_;
  MemberList fallbacks_;  // each on a machine of its own
  size_t machines_ = 0;   // of the primaries
  QuorumRule of_members_;
  QuorumRule of_machines_;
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

// Where the requests of one node's clients go. Requires a bucket that some region stores.
class BucketRoute {
 public:
  BucketRoute(const BucketRules& rules, const BucketClass& buckets, const Vantage& vantage)
      : rules_(rules), buckets_(buckets), vantage_(vantage) {
    const std::vector<ReplicaGroup>& groups = buckets.groups[rules.reading];
    for (const ReplicaGroup& group : groups) {
      if (IsRegionAvailable(rules.layouts[rules.reading], RegionOfGroup(group), vantage.reached)) {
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
    const ReplicaSet replicas = ReplicasOf(rules_.reading, *group_, partition);
    PartitionService service{.reads = replicas.Reads(vantage_.reached),
                             .writes = replicas.Writes(vantage_)};
    if (!MeetsRegionQuorum(partition)) service.writes = Service::kRefused;
    // While data moves, a write needs a quorum in every live layout.
    for (size_t layout = 0; layout < rules_.layouts.size(); ++layout) {
      if (layout == rules_.reading) continue;
      for (const ReplicaGroup& group : buckets_.groups[layout]) {
        if (!buckets_.linearizable && RegionOfGroup(group) != RegionOfGroup(*group_)) continue;
        const ReplicaSet others = ReplicasOf(layout, group, partition);
        service.writes = std::max(service.writes, others.Writes(vantage_));
        if (!buckets_.linearizable) continue;
        service.reads = std::max(service.reads, others.Reads(vantage_.reached));
      }
    }
    return service;
  }

 private:
  ReplicaSet ReplicasOf(size_t layout, const ReplicaGroup& group,
                        ring::PartitionId partition) const {
    return {rules_.layouts[layout], group, buckets_.sloppy, partition};
  }

  bool MeetsRegionQuorum(ring::PartitionId partition) const {
    if (buckets_.w_regions == 1) return true;
    const auto stores = [&](const ReplicaGroup* group) {
      return ReplicasOf(rules_.reading, *group, partition).Writes(vantage_) != Service::kRefused;
    };
    return std::cmp_greater_equal(std::ranges::count_if(available_, stores), buckets_.w_regions);
  }

  const BucketRules& rules_;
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
  if (buckets.groups[rules.reading].empty()) {
    services.assign(partitions.size(), {.reads = Service::kRefused, .writes = Service::kRefused});
    return services;
  }
  for (const Vantage& vantage : vantages) {
    const BucketRoute route(rules, buckets, vantage);
    for (size_t i = 0; i < partitions.size(); ++i) {
      const PartitionService service = route.Serve(partitions[i]);
      services[i].reads = std::max(services[i].reads, service.reads);
      services[i].writes = std::max(services[i].writes, service.writes);
    }
  }
  for (size_t i = 0; i < partitions.size(); ++i) {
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
  const ring::Layout& layout = rules.layouts[rules.reading];
  bool is_first = true;
  for (const ReplicaGroup& group : verdict->buckets.groups[rules.reading]) {
    // The clients of a region that is down use the other regions.
    if (!verdict->buckets.linearizable && !regions.contains(RegionOfGroup(group))) continue;
    for (const ring::PartitionId partition : PartitionsWithKeys(rules, verdict->buckets)) {
      const ReplicaSet replicas(layout, group, verdict->buckets.sloppy, partition);
      if (std::exchange(is_first, false)) {
        verdict->serving = verdict->kept = {.nodes = UINT32_MAX, .zones = UINT32_MAX};
      }
      verdict->serving.Lower(replicas.Serving(writable));
      verdict->kept.Lower(replicas.Kept(ready));
    }
  }
}

void DescribePlacement(const BucketRules& rules, BucketVerdict* verdict) {
  const ring::Layout& layout = rules.layouts[rules.reading];
  const BucketClass& buckets = verdict->buckets;
  verdict->shares = SharesOf(rules, buckets);
  if (verdict->is_stored) verdict->region_loss = RegionLoss::kNothing;
  for (const ReplicaGroup::Share& share : verdict->shares) {
    verdict->region_loss = std::max(verdict->region_loss, LossWith(rules, buckets, share.region));
    if (!buckets.partition) continue;
    const auto walk = layout.FindRegion(share.region)->Walk(*buckets.partition);
    for (const ring::MemberIndex member : walk.first(share.replicas)) {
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
    // A node that has lost its disk answers at the member's address, with another id.
    const bool is_member =
        view.status && (view.status->node.IsNone() || view.status->node == view.member.id);
    if (is_member) answering.insert(view.member.id);
  }
  const ring::Layout& layout = rules.layouts[rules.reading];
  for (const BucketClass& buckets : rules.classes) {
    const std::vector<ReplicaGroup>& groups = buckets.groups[rules.reading];
    if (groups.empty()) continue;
    for (const ring::PartitionId partition : PartitionsWithKeys(rules, buckets)) {
      const auto has_replica = [&](const ReplicaGroup& group) {
        return ReplicaSet(layout, group, false, partition).HasPrimaryAmong(answering);
      };
      if (std::ranges::none_of(groups, has_replica)) return true;
    }
  }
  return false;
}

}  // namespace eddy::insight
