#include "server/admin/changes/new_losses.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "server/config/cluster_buckets.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/monitor/bucket_rules.h"
#include "storage/damage.h"

namespace eddy::server {

namespace {

// The regions of the bucket in `before` if none of their members with data is in `after`.
std::string RegionsLostBetween(const ring::LayoutHistory& layouts, const ring::Layout& before,
                               const ring::Layout& after, const node::BucketProperties& bucket) {
  std::vector<std::string> names;
  for (const ring::Layout::Region& region : before.regions()) {
    if (ReplicasIn(before, region, bucket) == 0) continue;
    const bool survives = std::ranges::any_of(before.members(), [&](const ring::Member& member) {
      return member.region == region.name() && member.weight > 0 &&
             (after.Find(member.id) != nullptr || layouts.HasDeparted(member.id));
    });
    if (survives) return {};
    names.push_back(ring::ShownRegionName(region.name()));
  }
  return names.empty() ? "" : Listed(names);
}

std::string RegionsLostSince(uint64_t recorded, const ring::LayoutHistory& layouts,
                             const node::BucketTable& table, const std::string& name) {
  const std::span<const ring::Layout> live = layouts.live();
  const auto is_read = [&](const ring::Layout& layout) {
    return std::ranges::count(layouts.table().states(), layout.version(),
                              &ring::PartitionState::serving) > 0;
  };
  std::string new_loss;
  for (size_t i = 0; i < live.size(); ++i) {
    // Otherwise the partitions are judged one by one.
    if (!is_read(live[i])) continue;
    const node::BucketProperties bucket =
        PropertiesIn(live[i], table, PropertiesNamed(table, name));
    std::string regions;
    for (const ring::Layout& later : live.subspan(i + 1)) {
      regions = RegionsLostBetween(layouts, live[i], later, bucket);
      if (regions.empty()) continue;
      if (later.version() > recorded && new_loss.empty()) new_loss = regions;
      break;
    }
    // Likewise if the partitions that read by this layout still have a member in the region.
    if (regions.empty()) return {};
  }
  return new_loss;
}

// Of a member of the layout `since`; 0 if it still is one, or has handed over its data.
uint64_t RemovedIn(const ring::LayoutHistory& layouts, NodeId id, uint64_t since) {
  if (layouts.HasDeparted(id)) return 0;
  for (const ring::Layout& layout : layouts.live()) {
    if (layout.version() > since && layout.Find(id) == nullptr) return layout.version();
  }
  return 0;
}

struct LostQuorum {
  // The version since which the removed members can have been a write quorum by themselves; 0 if
  // they cannot.
  uint64_t version = 0;
  // Set: only while this zone, which they are all in, reached no other (node/quorum/second_zone.h).
  std::optional<std::string_view> zone = {};
};

// The machines and zones of one region that are on the list.
struct ListedInRegion {
  ListedInRegion(const LossList& list, ring::RegionId region) {
    for (const auto& [machine, layout] : list.removed) {
      if (machine.region != region) continue;
      machines.insert(machine.name);
      uint64_t& first = zones.try_emplace(machine.zone, layout).first->second;
      first = std::min(first, layout);
      version = std::max(version, layout);
    }
  }

  std::set<std::string_view> machines;
  std::map<std::string_view, uint64_t> zones;  // with the version of the first removal in each
  uint64_t version = 0;                        // of the last removal
};

// Any machine of the region may have been a fallback node.
LostQuorum SloppyQuorumLost(const ring::LayoutHistory& layouts, const LossList& list,
                            const SloppyQuorum& quorum, size_t w_zones) {
  const ListedInRegion listed(list, quorum.region);
  // Earlier removals were judged in their time, by the buckets that there were.
  if (listed.version <= layouts.oldest().version() || listed.machines.size() < quorum.machines ||
      listed.zones.size() < w_zones) {
    return {};
  }
  const bool needs_cut = quorum.machines > 1 && !quorum.is_one_zone && listed.zones.size() == 1;
  return {.version = listed.version,
          .zone = needs_cut ? std::optional(listed.zones.begin()->first) : std::nullopt};
}

// Every acknowledged write has a quorum in `layout`.
LostQuorum QuorumLostIn(const ring::LayoutHistory& layouts, const LossList& list,
                        const ring::Layout& layout, const insight::BucketClass& buckets,
                        const insight::ReplicaGroup& group, ring::PartitionId partition) {
  if (buckets.sloppy) {
    return SloppyQuorumLost(layouts, list, SloppyQuorum::Of(layout, group, partition),
                            buckets.w_zones);
  }
  std::set<std::string_view> machines;
  std::set<std::string_view> removed_machines;
  std::set<std::string_view> zones;
  std::set<std::string_view> removed_zones;
  size_t removed = 0;
  uint64_t lost_in = 0;
  for (const ring::MemberIndex index : group.ReplicasOf(layout, partition)) {
    const ring::Member& member = layout.member(index);
    machines.insert(ring::MachineOf(member.name));
    zones.insert(member.zone);
    const uint64_t removed_in = RemovedIn(layouts, member.id, layout.version());
    if (removed_in == 0) continue;
    ++removed;
    removed_zones.insert(member.zone);
    removed_machines.insert(ring::MachineOf(member.name));
    lost_in = std::max(lost_in, removed_in);
  }
  const insight::QuorumRule& quorum = group.quorums.back();
  const size_t machines_needed = std::min(group.quorums[machines.size() - 1].w, machines.size());
  if (removed < std::max(quorum.w, quorum.pw) || removed_machines.size() < machines_needed)
    return {};
  const bool waits_for_zone = !buckets.linearizable && quorum.w > 1 && zones.size() > 1;
  if (removed_zones.size() == 1 && (waits_for_zone || buckets.w_zones > 1)) {
    // A pending or a former replica may have been the second zone of a write.
    const ListedInRegion listed(list, layout.FindRegion(group.shares.front().region)->id());
    for (const auto& [zone, version] : listed.zones) {
      if (removed_zones.insert(zone).second) lost_in = std::max(lost_in, version);
    }
  }
  if (removed_zones.size() < buckets.w_zones) return {};
  const bool needs_cut = waits_for_zone && removed_zones.size() == 1;
  return {.version = lost_in,
          .zone = needs_cut ? std::optional(*removed_zones.begin()) : std::nullopt};
}

// What the removals mean for the writes that a bucket took with weaker quorums than it has now.
std::vector<LostQuorum> FormerQuorumsLost(const ring::LayoutHistory& layouts, const LossList& list,
                                          const std::string& name) {
  std::vector<LostQuorum> lost;
  for (auto each = list.former_quorums.lower_bound({.bucket = name, .quorum = {}});
       each != list.former_quorums.end() && each->bucket == name; ++each) {
    // As in GroupsAtStake.
    if (layouts.newest().FindRegion(each->quorum.region) == nullptr) continue;
    lost.push_back(SloppyQuorumLost(layouts, list, each->quorum, /*w_zones=*/1));
  }
  return lost;
}

struct GroupInLayout {
  const ring::Layout* layout;
  const insight::ReplicaGroup* group;
};

// Whether the next layout has removed so many members that it was forced. They may have switched
// partitions to this one without the survivors' knowledge.
bool MayHideSteps(const ring::LayoutHistory& layouts, const ring::Layout& layout) {
  const ring::Layout* const next = layouts.Find(layout.version() + 1);
  if (next == nullptr) return false;
  const auto removed = std::ranges::count_if(layout.members(), [&](const ring::Member& member) {
    return next->Find(member.id) == nullptr && !layouts.HasDeparted(member.id);
  });
  return 2 * removed >= std::ssize(layout.members());
}

// The groups whose write quorums the bucket's acknowledged writes depend on. An eventual bucket
// gives up its last writes with a removed region by design, and the removal reports their age.
std::vector<GroupInLayout> GroupsAtStake(const ring::LayoutHistory& layouts,
                                         const insight::BucketRules& rules,
                                         const insight::BucketClass& buckets,
                                         ring::PartitionId partition) {
  const size_t reading = rules.ReadBy(partition);
  std::vector<GroupInLayout> groups;
  const std::vector<insight::ReplicaGroup>& read = buckets.groups[reading];
  for (size_t i = 0; i < rules.layouts.size(); ++i) {
    const ring::Layout& layout = rules.layouts[i];
    const bool is_read = i == reading || (i > reading && MayHideSteps(layouts, layout));
    for (const insight::ReplicaGroup& group : buckets.groups[i]) {
      const ring::RegionId region = layout.FindRegion(group.shares.front().region)->id();
      const auto is_of_region = [&](const insight::ReplicaGroup& other) {
        return rules.layouts[reading].FindRegion(other.shares.front().region)->id() == region;
      };
      // While an eventual bucket changes its regions, a region that stores it by one layout only
      // acknowledges writes that have no quorum in the other.
      const bool has_own_writes =
          is_read || (!buckets.linearizable && std::ranges::none_of(read, is_of_region) &&
                      layouts.table().Of(partition).former == layout.version());
      const bool is_alone = is_read && buckets.groups[i].size() == 1;
      const bool is_excused =
          buckets.w_regions > 1 || rules.layouts.back().FindRegion(region) == nullptr;
      if (has_own_writes && (is_alone || !is_excused)) groups.push_back({&layout, &group});
    }
  }
  return groups;
}

// Where one bucket is stored in each live layout.
class ReplicaHistory {
 public:
  ReplicaHistory(const ring::LayoutHistory& layouts, const node::BucketTable& table,
                 const std::string& name)
      : layouts_(layouts) {
    for (const ring::Layout& layout : layouts.live()) {
      const node::BucketProperties bucket =
          PropertiesIn(layout, table, PropertiesNamed(table, name));
      for (const ring::Layout::Region& region : layout.regions()) {
        shares_.push_back({&layout, &region, ReplicasIn(layout, region, bucket)});
      }
    }
  }

  // The version that removed the last member that may have held the partition; 0 if one remains.
  uint64_t LostIn(ring::PartitionId partition) const {
    const ring::PartitionState& state = layouts_.table().Of(partition);
    uint64_t lost_in = 0;
    for (const Share& share : shares_) {
      const uint64_t version = share.layout->version();
      if (version != state.serving && version != state.former) continue;
      for (const ring::MemberIndex index :
           share.region->PreferenceList(partition, share.replicas)) {
        const uint64_t removed_in = RemovedIn(layouts_, share.layout->member(index).id, version);
        if (removed_in == 0) return 0;
        lost_in = std::max(lost_in, removed_in);
      }
    }
    return lost_in;
  }

 private:
  struct Share {
    const ring::Layout* layout;
    const ring::Layout::Region* region;
    size_t replicas;
  };

  const ring::LayoutHistory& layouts_;
  std::vector<Share> shares_;
};

// The recorded loss of the bucket plus the new one; nullopt if there is no new one.
std::optional<ring::BucketLoss> WithNewLoss(const ring::LayoutHistory& layouts,
                                            const node::BucketTable& table,
                                            const insight::BucketRules& rules,
                                            const std::string& name,
                                            const insight::LostBuckets& recorded,
                                            const LossList& list) {
  const auto spans_regions = [](const ring::Layout& layout) { return layout.regions().size() > 1; };
  if (std::ranges::any_of(layouts.live(), spans_regions)) {
    const std::string regions = RegionsLostSince(recorded.layout, layouts, table, name);
    if (!regions.empty()) return ring::BucketLoss::WithRegion(regions);
  }
  const ring::Layout& newest = layouts.newest();
  ring::BucketLoss before = recorded.Of(name);
  // The greater loss takes the place of a corruption, and refuses at least the same keys.
  const bool refused_corruption = before.is_corruption && before.refuses;
  if (before.is_corruption) before = {};
  if (before.is_whole()) return std::nullopt;
  const ReplicaHistory replicas(layouts, table, name);
  const bool refuses = before.refuses || PropertiesNamed(table, name).one_order();
  const insight::BucketClass& buckets = *insight::FindClass(rules, name);
  // The mark of a colocated database has one partition, which stands for all its keys.
  const auto only = insight::OnlyPartitionOf(newest, name);
  ring::BucketLoss loss{.partition_bits = only ? 0 : newest.partition_bits(), .refuses = refuses};
  const auto is_new_mark = [&](const LostQuorum& lost) {
    return lost.version > recorded.layout && !lost.zone;
  };
  const bool has_lost_former_quorum =
      !buckets.linearizable &&
      std::ranges::any_of(FormerQuorumsLost(layouts, list, name), is_new_mark);
  bool has_news = false;
  for (uint32_t i = 0; i < ring::PartitionCount(loss.partition_bits); ++i) {
    const ring::PartitionId partition = only.value_or(ring::PartitionId{i});
    const bool is_gone = replicas.LostIn(partition) > recorded.layout;
    const auto has_lost_quorum = [&](const GroupInLayout& each) {
      return is_new_mark(
          QuorumLostIn(layouts, list, *each.layout, buckets, *each.group, partition));
    };
    const bool is_new =
        is_gone || has_lost_former_quorum ||
        std::ranges::any_of(GroupsAtStake(layouts, rules, buckets, partition), has_lost_quorum);
    const bool was_marked = std::ranges::binary_search(before.partitions, i);
    if (!is_new && !was_marked && !refused_corruption) continue;
    has_news |= is_new;
    loss.partitions.push_back(i);
    if (!is_gone && (!was_marked || std::ranges::binary_search(before.outdated, i)))
      loss.outdated.push_back(i);
  }
  return has_news ? std::optional(std::move(loss)) : std::nullopt;
}

ring::BucketLoss LossWithCorruption(const ring::BucketLoss& before, const std::string& name,
                                    std::set<uint32_t> dropped, const node::BucketTable& table) {
  // Keeps the setting small.
  constexpr size_t kListedSlotsMax = 256;
  const bool is_colocated = name.starts_with(ring::kTogetherPrefix);
  if (is_colocated) {
    const uint32_t own = storage::TokenRangeOf(ring::TokenOf(name, "").value);
    std::erase_if(dropped, [&](uint32_t slot) { return slot != own; });
  }
  const auto is_refused = [&](uint32_t slot) {
    return before.Refuses({uint64_t{slot} << (64 - storage::kTokenRangeBits)});
  };
  if (!PropertiesNamed(table, name).one_order() || std::ranges::all_of(dropped, is_refused))
    return before.empty() ? ring::BucketLoss::ToCorruption() : before;
  ring::BucketLoss loss = ring::BucketLoss::ToCorruption(/*refuses=*/true);
  if (before.empty() && !is_colocated && dropped.size() <= kListedSlotsMax) {
    loss.partition_bits = storage::kTokenRangeBits;
    loss.partitions.assign(dropped.begin(), dropped.end());
  }
  return loss;
}

}  // namespace

std::optional<insight::LostBuckets> WithNewLosses(const ring::LayoutHistory& layouts,
                                                  const node::BucketTable& table,
                                                  const insight::LostBuckets& recorded,
                                                  LossList list) {
  if (!layouts.RemovesMembers()) return std::nullopt;
  list.AddLayouts(layouts, table);
  const auto rules = BucketRulesOf(&layouts, table, BucketNaming::kShown);
  insight::LostBuckets lost{.layout = layouts.newest().version()};
  bool has_news = false;
  std::set<std::string> names = DistinctBuckets(table);
  for (const auto& [name, loss] : recorded.losses) {
    if (!loss.empty() || name != kBuiltInParent) names.insert(name);
  }
  // The empty name comes first, so an intact bucket is listed only as an exception from that.
  for (const std::string& name : names) {
    const auto grown = WithNewLoss(layouts, table, *rules, name, recorded, list);
    has_news |= grown.has_value();
    ring::BucketLoss loss = grown.value_or(recorded.Of(name));
    if (!loss.empty() || lost.Contains(name)) lost.losses[name] = std::move(loss);
  }
  // The first table is created empty.
  if (lost.Contains("")) lost.losses.try_emplace(std::string(kBuiltInParent));
  return has_news ? std::optional(std::move(lost)) : std::nullopt;
}

std::map<std::string, uint64_t> ZonesWithLostQuorum(const ring::LayoutHistory& layouts,
                                                    const node::BucketTable& table, LossList list) {
  std::map<std::string, uint64_t> zones;
  if (!layouts.RemovesMembers()) return zones;
  list.AddLayouts(layouts, table);
  const auto note = [&](const LostQuorum& lost) {
    if (!lost.zone) return;
    uint64_t& version = zones[std::string(*lost.zone)];
    version = std::max(version, lost.version);
  };
  for (const LossList::FormerQuorum& each : list.former_quorums)
    std::ranges::for_each(FormerQuorumsLost(layouts, list, each.bucket), note);
  const auto rules = BucketRulesOf(&layouts, table, BucketNaming::kHidden);
  for (const insight::BucketClass& buckets : rules->classes) {
    for (uint32_t i = 0; i < layouts.newest().partition_count(); ++i) {
      if (buckets.partition && buckets.partition->value != i) continue;
      for (const auto& [layout, group] : GroupsAtStake(layouts, *rules, buckets, {i})) {
        note(QuorumLostIn(layouts, list, *layout, buckets, *group, {i}));
      }
    }
  }
  return zones;
}

std::optional<insight::LostBuckets> WithCorruption(const std::set<std::string>& buckets,
                                                   const std::set<uint32_t>& dropped,
                                                   const node::BucketTable& table,
                                                   const insight::LostBuckets& recorded) {
  if (buckets.empty()) return std::nullopt;
  const std::set<std::string> distinct = DistinctBuckets(table);
  insight::LostBuckets lost = recorded;
  for (const std::string& name : distinct) {
    // The empty name comes first, so an intact bucket is listed only as an exception from that.
    if (buckets.contains(name) || lost.Contains(""))
      lost.losses.try_emplace(name, recorded.Of(name));
    if (buckets.contains(name))
      lost.losses[name] = LossWithCorruption(recorded.Of(name), name, dropped, table);
  }
  if (buckets.contains("")) {
    // Buckets without properties of their own, which were reopened after an earlier loss.
    for (auto& [name, loss] : lost.losses) {
      if (!distinct.contains(name) && name != kBuiltInParent)
        loss = LossWithCorruption(loss, name, dropped, table);
    }
    lost.losses.try_emplace(std::string(kBuiltInParent));
  }
  return lost.losses == recorded.losses ? std::nullopt : std::optional(std::move(lost));
}

}  // namespace eddy::server
