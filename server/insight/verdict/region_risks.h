// What the loss of a region costs each bucket, database and table, and how to protect them. Regions
// are named as layouts store them. Pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/insight/doctor/diagnosis.h"
#include "server/insight/verdict/bucket_names.h"
#include "server/insight/verdict/bucket_rules.h"

namespace eddy::insight {

// From best to worst.
enum class RegionLoss : uint8_t {
  kNothing,
  kAvailability,  // all writes are kept, but requests fail until the operator acts
  kRecentWrites,  // those that have not left the region
  kAllKeys,
};
std::string_view RegionLossName(RegionLoss loss);
std::string_view SayRegionLoss(RegionLoss loss);

RegionLoss LossWith(const BucketRules& rules, const BucketClass& buckets, std::string_view region);

// Those that no lag between regions describes.
BucketNames BucketsInOneRegion(const BucketRules& rules);

struct RegionRisk {
  std::string text;
  Advice advice;
};
// The data that only one of several regions stores, although the operator has not restricted it.
std::optional<RegionRisk> FindRegionRisk(const BucketRules& rules);
// The values of `regions`, by bucket, that store all such data in every region.
std::map<std::string, std::string> RegionsThatEndRisk(const BucketRules& rules);

// Sentences about the buckets that stay unavailable while the region is down, even if another one
// is promoted.
std::vector<std::string> WarnOfRegionOutage(const BucketRules& rules, const std::string& region);
// Sentences about the buckets that lose more than the lag if the region is given up.
std::vector<std::string> WarnOfRegionLoss(const BucketRules& rules, const std::string& region);

}  // namespace eddy::insight
