#include "server/monitor/lost_records.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <set>

#include "storage/rocks/durable_file.h"

namespace eddy::server {

Unrepairable FindUnrepairable(const insight::BucketRules& rules, NodeId self,
                              const std::vector<storage::TokenRange>& dropped) {
  const ring::Layout& layout = rules.layouts[rules.reading];
  const ring::Member* const member = layout.Find(self);
  if (member == nullptr) return {};
  const ring::Layout::Region& region = layout.RegionOf(*member);
  if (!region.holds_data()) return {};
  const auto is_first_replica = [&](storage::TokenRange range) {
    const ring::Token token{uint64_t{range} << (64 - storage::kTokenRangeBits)};
    return layout.member(region.Walk(layout.PartitionOf(token)).front()).id == self;
  };
  const bool is_alone = region.Walk({}).size() == 1;
  if (!is_alone && std::ranges::none_of(dropped, is_first_replica)) return {};

  Unrepairable found;
  size_t lost_classes = 0;
  for (const insight::BucketClass& buckets : rules.classes) {
    size_t here = 0;
    size_t elsewhere = 0;
    for (const insight::ReplicaGroup& group : buckets.groups[rules.reading]) {
      for (const insight::ReplicaGroup::Share& share : group.shares) {
        (share.region == region.name() ? here : elsewhere) += share.replicas;
      }
    }
    if (here != 1) continue;
    if (elsewhere > 0) {
      found.needs_other_regions = true;
      continue;
    }
    ++lost_classes;
    for (const std::string& name : buckets.names) {
      found.buckets.push_back(name.empty() ? "buckets with default properties" : "bucket " + name);
    }
  }
  if (lost_classes == rules.classes.size()) found.buckets.assign(1, "any bucket");
  return found;
}

std::string LostRecordsPath(const std::string& data_dir) { return data_dir + "/LOST-RECORDS"; }

std::vector<std::string> ReadLostRecords(const std::string& data_dir) {
  std::vector<std::string> buckets;
  std::ifstream file(LostRecordsPath(data_dir));
  for (std::string line; std::getline(file, line);) buckets.push_back(line);
  return buckets;
}

Status AddLostRecords(const std::string& data_dir, const std::vector<std::string>& buckets) {
  const std::vector<std::string> earlier = ReadLostRecords(data_dir);
  std::set<std::string> all(earlier.begin(), earlier.end());
  all.insert(buckets.begin(), buckets.end());
  if (all.size() == earlier.size()) return {};
  std::string lines;
  for (const std::string& bucket : all) lines.append(bucket).push_back('\n');
  return storage::WriteFileDurably(LostRecordsPath(data_dir), lines, 0644);
}

}  // namespace eddy::server
