#include "tools/backup/create/backup_coverage.h"

#include <utility>
#include <vector>

#include "base/ordered_bucket.h"
#include "server/insight/verdict/bucket_rules.h"

namespace eddy::tools {

ring::PartitionCoverage CoverageOfBuckets(const ring::Layout& layout,
                                          const BucketSettings& settings,
                                          std::span<const std::string> buckets,
                                          std::vector<bool> uses) {
  ring::PartitionCoverage coverage(&layout, std::move(uses));
  for (const std::string& bucket : buckets) {
    const auto table = OrderedBucket::Parse(bucket);
    const std::string listed = table ? std::string(ListedParent(table->parent)) : bucket;
    const bool spans_regions = settings.Linearizable(listed) || settings.HasLog(listed);
    // The records of a linearizable bucket's transactions may be in any partition.
    const auto only = table || settings.Linearizable(listed)
                          ? std::nullopt
                          : insight::OnlyPartitionOf(layout, bucket);
    std::vector<ring::PartitionCoverage::Shares> groups;
    for (const ring::Layout::Region& region : layout.regions()) {
      if (groups.empty() || !spans_regions) groups.emplace_back();
      groups.back()[region.name()] = settings.ReplicasIn(bucket, region.name());
    }
    for (const ring::PartitionCoverage::Shares& shares : groups) {
      coverage.Require(shares, only,
                       [&](size_t machines) { return settings.WriteQuorum(bucket, machines); });
    }
  }
  return coverage;
}

bool HoldAllWrites(const std::set<NodeId>& nodes, const ring::Layout& layout,
                   const BucketSettings& settings) {
  std::vector<std::string> buckets = {"", "redis", OrderedBucket().Name()};
  for (const auto& [name, properties] : settings.OwnProperties()) buckets.push_back(name);
  return CoverageOfBuckets(layout, settings, buckets).IsCoveredBy([&](const ring::Member& member) {
    return nodes.contains(member.id);
  });
}

}  // namespace eddy::tools
