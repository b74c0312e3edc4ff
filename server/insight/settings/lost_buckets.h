// The cluster-wide setting that lists the buckets that have lost data: with their only region,
// with all or most replicas of some partitions, or to corruption. A bucket stays listed until a
// restore or the operator reopens it. A plain value.
//
//   lost_buckets   {"layout":7,"buckets":{"":"eu","carts":"","locks":"","patients":"eu"},
//                   "partitions":{"locks":{"of":256,"lost":[3,17],"refuses":true}}}
//
// "buckets" has the lost region of each, if any. Beside "lost", "outdated" lists those of the
// lost partitions that still have a replica.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "ring/bucket_loss.h"

namespace eddy::insight {

// Without the region.
nlohmann::ordered_json LostPartitionsJson(const ring::BucketLoss& loss);
// nullopt: the value is malformed.
std::optional<ring::BucketLoss> ReadLostPartitions(const nlohmann::ordered_json& value);

struct LostBuckets {
  static constexpr std::string_view kSetting = "lost_buckets";

  // nullopt: the value is malformed.
  static std::optional<LostBuckets> FromJson(const nlohmann::ordered_json& value);
  nlohmann::ordered_json ToJson() const;

  // Empty if the bucket has lost nothing.
  ring::BucketLoss Of(std::string_view bucket) const;
  bool Contains(std::string_view bucket) const { return FindLoss(losses, bucket) != nullptr; }
  // The buckets with a loss, with the empty name if all unlisted buckets have one.
  std::vector<std::string> Names() const;
  void Reopen(const std::string& bucket);
  // Whether every bucket has either no loss or the one that it has in `before`.
  bool OnlyReopens(const LostBuckets& before) const;

  // The losses up to this layout version are recorded, so a reopened bucket is not marked again.
  uint64_t layout = 0;
  ring::BucketLosses losses = {};
};

}  // namespace eddy::insight
