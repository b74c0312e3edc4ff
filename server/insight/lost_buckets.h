// The cluster-wide setting that lists the buckets whose only copy was in a lost region. They refuse
// requests until a restore or the operator reopens them. A plain value.
//
//   lost_buckets   {"layout":7,"buckets":{"":"eu","carts":"","patients":"eu"}}
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

namespace eddy::insight {

struct LostBuckets {
  static constexpr std::string_view kSetting = "lost_buckets";

  // nullopt: the value is malformed.
  static std::optional<LostBuckets> FromJson(const nlohmann::ordered_json& value);
  nlohmann::ordered_json ToJson() const;

  // The region that the bucket was lost with; empty if it is not lost.
  std::string_view RegionOf(std::string_view bucket) const;
  bool Contains(std::string_view bucket) const { return !RegionOf(bucket).empty(); }
  // The lost buckets, with the empty name if all unlisted buckets are lost.
  std::vector<std::string> Names() const;
  void Reopen(const std::string& bucket);

  // The losses up to this layout version are recorded, so a reopened bucket is not marked again.
  uint64_t layout = 0;
  // The empty name stands for all unlisted buckets, and an empty region is an exception from that.
  std::map<std::string, std::string, std::less<>> regions = {};
};

}  // namespace eddy::insight
