#include "tests/simulator/replica_changes.h"

#include <cstdint>
#include <map>
#include <string>

#include <fmt/core.h>

#include "base/check.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/region_plan.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kPrefix = "n/";
constexpr std::string_view kRegionsName = "regions/moving";

node::RegionShares SharesOf(uint64_t bits) {
  node::RegionShares shares;
  for (uint32_t region = 0; bits >> region != 0; ++region) {
    if ((bits >> region & 1) != 0) shares.push_back({RegionName(region)});
  }
  return shares;
}

cluster::SettingsChange ChangeOf(const cluster::Settings& known, std::string name,
                                 std::string text) {
  const cluster::Settings::Value* const now = known.Find(name);
  return {
      .name = std::move(name), .value = std::move(text), .seen = now == nullptr ? 0 : now->version};
}

}  // namespace

std::vector<cluster::SettingsChange> DrawReplicaChange(const Plan& plan,
                                                       const node::BucketTable& made,
                                                       const cluster::Settings& known,
                                                       Random* random) {
  const bool of_registers = plan.registers && random->Chance(1, 3);
  const std::string bucket(of_registers ? kRegisterBucket : kMovingBucket);
  const uint8_t now = BucketsOf(made, known).Find(bucket).n;
  const auto drawn =
      static_cast<uint8_t>(random->Between(plan.ReplicasLeast(), plan.ReplicasMost()));
  const uint8_t next = drawn != now                ? drawn
                       : now < plan.ReplicasMost() ? static_cast<uint8_t>(now + 1)
                                                   : static_cast<uint8_t>(now - 1);
  return {ChangeOf(known, fmt::format("{}{}", kPrefix, bucket), std::to_string(next)),
          ChangeOf(known, std::string(cluster::Settings::kReplicasBeforeName),
                   fmt::format("{} {}", bucket, now))};
}

std::vector<cluster::SettingsChange> DrawRegionsChange(const Plan& plan,
                                                       const cluster::Settings& known,
                                                       Random* random) {
  const cluster::Settings::Value* const set = known.Find(kRegionsName);
  const uint64_t now = set == nullptr ? 1 : std::stoul(set->text);
  const uint64_t all = (uint64_t{1} << plan.regions->count) - 1;
  const uint64_t next = (now - 1 + random->Between(1, all - 1)) % all + 1;
  return {ChangeOf(known, std::string(kRegionsName), std::to_string(next)),
          ChangeOf(known, std::string(cluster::Settings::kReplicasBeforeName),
                   fmt::format("{} {} {}", kMovingBucket, node::BucketProperties().n, now))};
}

node::BucketTable BucketsOf(const node::BucketTable& made, const cluster::Settings& settings,
                            bool at_once) {
  node::BucketTable buckets = made;
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(kPrefix)) continue;
    const std::string bucket = name.substr(kPrefix.size());
    node::BucketProperties properties = buckets.Find(bucket);
    properties.n = static_cast<uint8_t>(std::stoul(value.text));
    CHECK(buckets.Set(bucket, properties).has_value());
  }
  const auto* const before = settings.Find(cluster::Settings::kReplicasBeforeName);
  if (before == nullptr) return buckets;
  const size_t space = before->text.find(' ');
  std::map<std::string, uint8_t> counts;
  if (!at_once) {
    counts.emplace(before->text.substr(0, space),
                   static_cast<uint8_t>(std::stoul(before->text.substr(space))));
  }
  std::map<std::string, node::RegionShares> regions;
  if (const auto* const set = settings.Find(kRegionsName)) {
    CHECK(buckets.Set(std::string(kMovingBucket), {.regions = SharesOf(std::stoul(set->text))}));
    regions.emplace(kMovingBucket,
                    SharesOf(std::stoul(before->text.substr(before->text.rfind(' ')))));
  }
  buckets.SetBefore(settings.replicas_since(), counts, regions);
  return buckets;
}

}  // namespace eddy::sim
