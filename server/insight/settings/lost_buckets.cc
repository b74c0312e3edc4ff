#include "server/insight/settings/lost_buckets.h"

#include <algorithm>
#include <bit>
#include <utility>

#include <nlohmann/json.hpp>

namespace eddy::insight {

nlohmann::ordered_json LostPartitionsJson(const ring::BucketLoss& loss) {
  nlohmann::ordered_json json{{"of", ring::PartitionCount(loss.partition_bits)},
                              {"lost", loss.partitions},
                              {"refuses", loss.refuses}};
  if (loss.is_corruption) json["corruption"] = true;
  if (!loss.outdated.empty()) json["outdated"] = loss.outdated;
  return json;
}

std::optional<ring::BucketLoss> ReadLostPartitions(const nlohmann::ordered_json& value) {
  try {
    const auto count = value.at("of").get<uint64_t>();
    if (!std::has_single_bit(count) || count > ring::kSlots) return std::nullopt;
    ring::BucketLoss loss{.partition_bits = static_cast<unsigned>(std::countr_zero(count)),
                          .partitions = value.at("lost").get<std::vector<uint32_t>>(),
                          .refuses = value.at("refuses").get<bool>(),
                          .is_corruption = value.value("corruption", false),
                          .outdated = value.value("outdated", std::vector<uint32_t>())};
    const bool ascends =
        std::ranges::adjacent_find(loss.partitions, std::greater_equal()) == loss.partitions.end();
    if (loss.empty() || !ascends || loss.partitions.back() >= count) return std::nullopt;
    if (!std::ranges::is_sorted(loss.outdated) ||
        !std::ranges::includes(loss.partitions, loss.outdated)) {
      return std::nullopt;
    }
    return loss;
  } catch (const nlohmann::ordered_json::exception&) {
    return std::nullopt;
  }
}

std::optional<LostBuckets> LostBuckets::FromJson(const nlohmann::ordered_json& value) {
  if (!value.contains("layout") || !value.at("layout").is_number_unsigned() ||
      !value.contains("buckets") || !value.at("buckets").is_object()) {
    return std::nullopt;
  }
  LostBuckets lost{.layout = value.at("layout").get<uint64_t>()};
  for (const auto& [bucket, region] : value.at("buckets").items()) {
    if (!region.is_string()) return std::nullopt;
    const auto name = region.get<std::string>();
    lost.losses[bucket] = name.empty() ? ring::BucketLoss() : ring::BucketLoss::WithRegion(name);
  }
  if (!value.contains("partitions")) return lost;
  if (!value.at("partitions").is_object()) return std::nullopt;
  for (const auto& [bucket, partitions] : value.at("partitions").items()) {
    auto loss = ReadLostPartitions(partitions);
    if (!loss) return std::nullopt;
    lost.losses[bucket] = *std::move(loss);
  }
  return lost;
}

nlohmann::ordered_json LostBuckets::ToJson() const {
  auto buckets = nlohmann::ordered_json::object();
  auto partitions = nlohmann::ordered_json::object();
  for (const auto& [bucket, loss] : losses) {
    buckets[bucket] = loss.region;
    if (loss.region.empty() && !loss.empty()) partitions[bucket] = LostPartitionsJson(loss);
  }
  return {
      {"layout", layout}, {"buckets", std::move(buckets)}, {"partitions", std::move(partitions)}};
}

ring::BucketLoss LostBuckets::Of(std::string_view bucket) const {
  const ring::BucketLoss* const loss = FindLoss(losses, bucket);
  return loss == nullptr ? ring::BucketLoss() : *loss;
}

std::vector<std::string> LostBuckets::Names() const {
  std::vector<std::string> names;
  for (const auto& [bucket, loss] : losses) {
    if (!loss.empty()) names.push_back(bucket);
  }
  return names;
}

void LostBuckets::Reopen(const std::string& bucket) {
  losses[bucket] = {};
  if (!Contains("")) std::erase_if(losses, [](const auto& each) { return each.second.empty(); });
}

bool LostBuckets::OnlyReopens(const LostBuckets& before) const {
  const auto is_open_or_unchanged = [&](const auto& each) {
    return !Contains(each.first) || Of(each.first) == before.Of(each.first);
  };
  return layout == before.layout && std::ranges::all_of(losses, is_open_or_unchanged) &&
         std::ranges::all_of(before.losses, is_open_or_unchanged);
}

}  // namespace eddy::insight
