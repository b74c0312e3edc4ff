#include "server/monitor/lost_records.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <sstream>
#include <system_error>

#include "storage/rocks/durable_file.h"

namespace eddy::server {

Unrepairable FindUnrepairable(const insight::BucketRules& rules, NodeId self,
                              const std::vector<storage::TokenRange>& dropped) {
  const auto partition_of = [&](storage::TokenRange range) {
    return rules.layouts.back().PartitionOf({uint64_t{range} << (64 - storage::kTokenRangeBits)});
  };
  const auto is_first_replica = [&](storage::TokenRange range) {
    const ring::Layout& read = rules.layouts[rules.ReadBy(partition_of(range))];
    const ring::Member* const own = read.Find(self);
    return own != nullptr && read.RegionOf(*own).holds_data() &&
           read.member(read.RegionOf(*own).Walk(partition_of(range)).front()).id == self;
  };
  const auto first = std::ranges::find_if(dropped, is_first_replica);
  const size_t reading =
      first != dropped.end() ? rules.ReadBy(partition_of(*first)) : rules.reading;
  const ring::Member* const member = rules.layouts[reading].Find(self);
  if (member == nullptr) return {};
  const ring::Layout::Region& region = rules.layouts[reading].RegionOf(*member);
  if (!region.holds_data() || (region.Walk({}).size() > 1 && first == dropped.end())) return {};

  Unrepairable found{.dropped = dropped};
  for (const insight::BucketClass& buckets : rules.classes) {
    size_t here = 0;
    size_t elsewhere = 0;
    for (const insight::ReplicaGroup& group : buckets.groups[reading]) {
      for (const insight::ReplicaGroup::Share& share : group.shares) {
        (share.region == region.name() ? here : elsewhere) += share.replicas;
      }
    }
    if (here != 1) continue;
    if (elsewhere > 0) {
      found.needs_other_regions = true;
      continue;
    }
    found.buckets.insert(found.buckets.end(), buckets.names.begin(), buckets.names.end());
  }
  return found;
}

LostRecords::LostRecords(const std::string& data_dir) : path_(data_dir + "/LOST-RECORDS") {
  std::ifstream file(path_);
  for (std::string bucket; file >> std::quoted(bucket);) buckets_.insert(bucket);
}

Status LostRecords::Add(const Unrepairable& found) {
  buckets_.insert(found.buckets.begin(), found.buckets.end());
  dropped_.insert(found.dropped.begin(), found.dropped.end());
  std::ostringstream lines;
  for (const std::string& bucket : buckets_) lines << std::quoted(bucket) << '\n';
  return storage::WriteFileDurably(path_, lines.str(), 0644);
}

void LostRecords::Clear() {
  buckets_.clear();
  dropped_.clear();
  std::error_code ignored;  // a file that stays only has the loss marked again after a restart
  std::filesystem::remove(path_, ignored);
}

}  // namespace eddy::server
