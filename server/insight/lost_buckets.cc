#include "server/insight/lost_buckets.h"

#include <utility>

#include <nlohmann/json.hpp>

namespace eddy::insight {

std::optional<LostBuckets> LostBuckets::FromJson(const nlohmann::ordered_json& value) {
  if (!value.contains("layout") || !value.at("layout").is_number_unsigned() ||
      !value.contains("buckets") || !value.at("buckets").is_object()) {
    return std::nullopt;
  }
  LostBuckets lost{.layout = value.at("layout").get<uint64_t>()};
  for (const auto& [bucket, region] : value.at("buckets").items()) {
    if (!region.is_string()) return std::nullopt;
    lost.regions.emplace(bucket, region.get<std::string>());
  }
  return lost;
}

nlohmann::ordered_json LostBuckets::ToJson() const {
  auto buckets = nlohmann::ordered_json::object();
  for (const auto& [bucket, region] : regions) buckets[bucket] = region;
  return {{"layout", layout}, {"buckets", std::move(buckets)}};
}

std::string_view LostBuckets::RegionOf(std::string_view bucket) const {
  auto found = regions.find(bucket);
  if (found == regions.end()) found = regions.find("");
  return found == regions.end() ? std::string_view() : found->second;
}

std::vector<std::string> LostBuckets::Names() const {
  std::vector<std::string> names;
  for (const auto& [bucket, region] : regions) {
    if (!region.empty()) names.push_back(bucket);
  }
  return names;
}

void LostBuckets::Reopen(const std::string& bucket) {
  regions[bucket].clear();
  if (!Contains("")) std::erase_if(regions, [](const auto& each) { return each.second.empty(); });
}

}  // namespace eddy::insight
