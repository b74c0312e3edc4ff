#include "server/admin/new_losses.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/figures.h"
#include "server/admin/replica_moves.h"
#include "server/config/cluster_buckets.h"
#include "server/insight/bucket_rules.h"

namespace eddy::server {

namespace {

// The regions of the bucket in `before` if none of their members with data is in `after`.
std::string RegionsLostBetween(const ring::Layout& before, const ring::Layout& after,
                               const node::BucketProperties& bucket) {
  std::vector<std::string> names;
  for (const ring::Layout::Region& region : before.regions()) {
    if (ReplicasIn(before, region, bucket) == 0) continue;
    const bool survives = std::ranges::any_of(before.members(), [&](const ring::Member& member) {
      return member.region == region.name() && member.weight > 0 &&
             after.Find(member.id) != nullptr;
    });
    if (survives) return {};
    names.push_back(ring::ShownRegionName(region.name()));
  }
  return names.empty() ? "" : Listed(names);
}

std::string RegionsLostSince(uint64_t recorded, std::span<const ring::Layout> live,
                             const node::BucketTable& table, const std::string& name) {
  for (size_t i = 0; i < live.size(); ++i) {
    const node::BucketProperties bucket =
        PropertiesIn(live[i], table, PropertiesNamed(table, name));
    for (const ring::Layout& later : live.subspan(i + 1)) {
      std::string regions = RegionsLostBetween(live[i], later, bucket);
      if (regions.empty()) continue;
      if (later.version() > recorded) return regions;
      break;
    }
  }
  return {};
}

// Where one bucket is stored in each live layout.
class ReplicaHistory {
 public:
  ReplicaHistory(const ring::LayoutHistory& layouts, const node::BucketTable& table,
                 const std::string& name)
      : layouts_(layouts), filled_(layouts.ReadBySome()) {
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
    uint64_t lost_in = 0;
    for (const Share& share : shares_) {
      const uint64_t version = share.layout->version();
      for (const ring::MemberIndex index :
           share.region->PreferenceList(partition, share.replicas)) {
        const NodeId id = share.layout->member(index).id;
        const uint64_t removed_in = RemovedIn(id, version);
        // A member copies only for the newest layout, so it may have skipped those in between.
        const bool has_copy = version == layouts_.oldest().version() || version == filled_ ||
                              version == layouts_.ProgressOf(id).synced;
        if (removed_in == 0 && has_copy) return 0;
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

  // Of a member of the layout `since`; 0 if it still is one.
  uint64_t RemovedIn(NodeId id, uint64_t since) const {
    for (const ring::Layout& layout : layouts_.live()) {
      if (layout.version() > since && layout.Find(id) == nullptr) return layout.version();
    }
    return 0;
  }

  const ring::LayoutHistory& layouts_;
  const uint64_t filled_;  // all replicas of this layout have their data
  std::vector<Share> shares_;
};

// The recorded loss of the bucket plus the new one; nullopt if there is no new one.
std::optional<ring::BucketLoss> WithNewLoss(const ring::LayoutHistory& layouts,
                                            const node::BucketTable& table, const std::string& name,
                                            const insight::LostBuckets& recorded) {
  const auto spans_regions = [](const ring::Layout& layout) { return layout.regions().size() > 1; };
  if (std::ranges::any_of(layouts.live(), spans_regions)) {
    const std::string regions = RegionsLostSince(recorded.layout, layouts.live(), table, name);
    if (!regions.empty()) return ring::BucketLoss::WithRegion(regions);
  }
  const ring::Layout& newest = layouts.newest();
  ring::BucketLoss before = recorded.Of(name);
  if (before.is_corruption) before = {};  // the greater loss takes its place
  if (before.is_whole()) return std::nullopt;
  const ReplicaHistory replicas(layouts, table, name);
  const bool refuses = before.refuses || PropertiesNamed(table, name).one_order();
  if (const auto only = insight::OnlyPartitionOf(newest, name)) {
    const bool is_lost = replicas.LostIn(*only) > recorded.layout;
    return is_lost ? std::optional(ring::BucketLoss::Whole(refuses)) : std::nullopt;
  }
  ring::BucketLoss loss{.partition_bits = newest.partition_bits(), .refuses = refuses};
  bool has_news = false;
  for (uint32_t partition = 0; partition < newest.partition_count(); ++partition) {
    const bool is_new = replicas.LostIn({partition}) > recorded.layout;
    has_news |= is_new;
    if (is_new || std::ranges::binary_search(before.partitions, partition)) {
      loss.partitions.push_back(partition);
    }
  }
  return has_news ? std::optional(std::move(loss)) : std::nullopt;
}

bool RemovesMembers(const ring::LayoutHistory& layouts) {
  return std::ranges::any_of(layouts.oldest().members(), [&](const ring::Member& member) {
    return layouts.newest().Find(member.id) == nullptr;
  });
}

}  // namespace

std::optional<insight::LostBuckets> WithNewLosses(const ring::LayoutHistory& layouts,
                                                  const node::BucketTable& table,
                                                  const insight::LostBuckets& recorded) {
  if (!RemovesMembers(layouts)) return std::nullopt;
  insight::LostBuckets lost{.layout = layouts.newest().version()};
  bool has_news = false;
  std::set<std::string> names = DistinctBuckets(table);
  for (const auto& [name, loss] : recorded.losses) {
    if (!loss.empty() || name != kBuiltInParent) names.insert(name);
  }
  // The empty name comes first, so an intact bucket is listed only as an exception from that.
  for (const std::string& name : names) {
    const auto grown = WithNewLoss(layouts, table, name, recorded);
    has_news |= grown.has_value();
    ring::BucketLoss loss = grown.value_or(recorded.Of(name));
    if (!loss.empty() || lost.Contains(name)) lost.losses[name] = std::move(loss);
  }
  // The first table is created empty.
  if (lost.Contains("")) lost.losses.try_emplace(std::string(kBuiltInParent));
  return has_news ? std::optional(std::move(lost)) : std::nullopt;
}

std::optional<insight::LostBuckets> WithCorruption(const std::set<std::string>& buckets,
                                                   const node::BucketTable& table,
                                                   const insight::LostBuckets& recorded) {
  if (buckets.empty()) return std::nullopt;
  const std::set<std::string> distinct = DistinctBuckets(table);
  insight::LostBuckets lost = recorded;
  for (const std::string& name : distinct) {
    // The empty name comes first, so an intact bucket is listed only as an exception from that.
    if (buckets.contains(name) || lost.Contains(""))
      lost.losses.try_emplace(name, recorded.Of(name));
    if (buckets.contains(name) && !recorded.Contains(name))
      lost.losses[name] = ring::BucketLoss::ToCorruption();
  }
  if (buckets.contains("")) {
    // Buckets without properties of their own, which were reopened after an earlier loss.
    for (auto& [name, loss] : lost.losses) {
      if (loss.empty() && !distinct.contains(name) && name != kBuiltInParent)
        loss = ring::BucketLoss::ToCorruption();
    }
    lost.losses.try_emplace(std::string(kBuiltInParent));
  }
  return lost.losses == recorded.losses ? std::nullopt : std::optional(std::move(lost));
}

}  // namespace eddy::server
