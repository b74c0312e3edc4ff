#include "server/admin/changes/replica_moves.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/config/cluster_buckets.h"

namespace eddy::server {

namespace {

// Of one region; none if it does not store the bucket.
std::vector<NodeId> OwnersOf(const ring::Layout& layout, ring::RegionId id,
                             ring::PartitionId partition, const node::BucketProperties& bucket) {
  std::vector<NodeId> owners;
  const ring::Layout::Region* const region = layout.FindRegion(id);
  if (region == nullptr) return owners;
  for (const ring::MemberIndex index :
       region->PreferenceList(partition, ReplicasIn(layout, *region, bucket))) {
    owners.push_back(layout.member(index).id);
  }
  return owners;
}

// Those that `after` still has: of that region, or else of the first one that has any.
std::vector<NodeId> FormerOwnersOf(const ring::Layout& before, const ring::Layout& after,
                                   ring::RegionId id, ring::PartitionId partition,
                                   const node::BucketProperties& bucket) {
  const auto staying_in = [&](ring::RegionId region) {
    std::vector<NodeId> owners = OwnersOf(before, region, partition, bucket);
    std::erase_if(owners, [&](NodeId owner) { return after.Find(owner) == nullptr; });
    return owners;
  };
  std::vector<NodeId> owners = staying_in(id);
  for (const ring::Layout::Region& other : before.regions()) {
    if (owners.empty()) owners = staying_in(other.id());
  }
  return owners;
}

// Those of the first that are not among the second.
std::vector<NodeId> Without(const std::vector<NodeId>& list, const std::vector<NodeId>& others) {
  std::vector<NodeId> rest;
  std::ranges::copy_if(list, std::back_inserter(rest),
                       [&](NodeId id) { return std::ranges::find(others, id) == others.end(); });
  return rest;
}

}  // namespace

nlohmann::ordered_json MovesOf(const ring::Layout& before, const node::BucketProperties& was,
                               const ring::Layout& after, const node::BucketProperties& is,
                               std::optional<ring::PartitionId> only) {
  std::map<std::pair<std::string, std::string>, uint64_t> moves;
  for (const ring::Layout::Region& region : after.regions()) {
    for (ring::PartitionId partition; partition.value < before.partition_count();
         ++partition.value) {
      if (only && partition != *only) continue;
      std::vector<NodeId> had = FormerOwnersOf(before, after, region.id(), partition, was);
      if (had.empty()) continue;  // there is nobody to copy it from
      const std::vector<NodeId> has = OwnersOf(after, region.id(), partition, is);
      const bool is_far = after.Find(had.front())->region != region.name();
      std::vector<NodeId> losers = is_far ? std::vector<NodeId>() : Without(had, has);
      for (const NodeId id : Without(has, had)) {
        const NodeId from = losers.empty() ? had.front() : losers.back();
        ++moves[{after.Find(from)->name, after.Find(id)->name}];
        if (!losers.empty()) losers.pop_back();
        // One replica copies it across, and the others copy from that one.
        if (is_far) had = {has.front()};
      }
    }
  }
  const auto region_of = [&](const std::string& name) {
    return std::ranges::find(after.members(), name, &ring::Member::name)->region;
  };
  auto list = nlohmann::ordered_json::array();
  for (const auto& [pair, partitions] : moves) {
    list.push_back({{"from", pair.first}, {"to", pair.second}, {"partitions", partitions}});
    if (region_of(pair.first) != region_of(pair.second)) list.back()["wan"] = true;
  }
  return list;
}

nlohmann::ordered_json DropsOf(const ring::Layout& before, const node::BucketProperties& was,
                               const ring::Layout& after, const node::BucketProperties& is,
                               std::optional<ring::PartitionId> only) {
  std::map<std::string, uint64_t> drops;
  for (const ring::Layout::Region& region : before.regions()) {
    for (ring::PartitionId partition; partition.value < before.partition_count();
         ++partition.value) {
      if (only && partition != *only) continue;
      for (const NodeId id : Without(OwnersOf(before, region.id(), partition, was),
                                     OwnersOf(after, region.id(), partition, is))) {
        ++drops[before.Find(id)->name];
      }
    }
  }
  auto list = nlohmann::ordered_json::array();
  for (const auto& [name, partitions] : drops) {
    list.push_back({{"node", name}, {"partitions", partitions}});
  }
  return list;
}

}  // namespace eddy::server
