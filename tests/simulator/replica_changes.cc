#include "tests/simulator/replica_changes.h"

#include <cstdint>
#include <map>
#include <string>

#include <fmt/core.h>

#include "base/check.h"
#include "tests/simulator/register_judge.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kPrefix = "n/";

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
  buckets.SetBefore(settings.replicas_since(), counts);
  return buckets;
}

}  // namespace eddy::sim
