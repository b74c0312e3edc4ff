#include "tests/simulator/replica_changes.h"

#include <cstdint>
#include <map>
#include <string>

#include <fmt/core.h>

#include "base/check.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/regions/region_plan.h"

namespace eddy::sim {

namespace {

constexpr std::string_view kPrefix = "n/";
constexpr std::string_view kRegionsName = "regions/moving";
constexpr std::string_view kHomeName = "home";
constexpr std::string_view kClosedName = "closed";
constexpr std::string_view kWritesThroughName = "writes-through";
constexpr std::string_view kLogDroppedName = "log-dropped";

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

std::vector<cluster::SettingsChange> CancelReplicaChange(const cluster::Settings& known) {
  const std::string& before = known.Find(cluster::Settings::kReplicasBeforeName)->text;
  const std::string bucket = before.substr(0, before.find(' '));
  const std::string name = fmt::format("{}{}", kPrefix, bucket);
  return {ChangeOf(known, name, before.substr(bucket.size() + 1)),
          ChangeOf(known, std::string(cluster::Settings::kReplicasBeforeName),
                   fmt::format("{} {}", bucket, known.Find(name)->text)),
          known.CancelOfMove()};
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

std::vector<cluster::SettingsChange> DrawHomeChange(const Plan& plan,
                                                    const cluster::Settings& known,
                                                    Random* random) {
  const auto region = static_cast<uint32_t>(random->Below(plan.regions->count));
  return {ChangeOf(known, std::string(kHomeName), ring::ShownRegionName(RegionName(region)))};
}

std::vector<cluster::SettingsChange> CloseOrOpenBucket(const cluster::Settings& known) {
  const cluster::Settings::Value* const closed = known.Find(kClosedName);
  return {ChangeOf(known, std::string(kClosedName),
                   closed != nullptr && closed->text == "1" ? "0" : "1")};
}

std::vector<cluster::SettingsChange> GiveUpLog(const cluster::Settings& known,
                                               const std::string& database, bool drops) {
  return {ChangeOf(known, std::string(drops ? kLogDroppedName : kWritesThroughName), database)};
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
  const auto change = [&](std::string_view bucket, const auto& edit) {
    node::BucketProperties properties = buckets.Find(bucket);
    edit(&properties);
    CHECK(buckets.Set(std::string(bucket), properties).has_value());
  };
  if (const auto* const home = settings.Find(kHomeName)) {
    for (const std::string_view bucket : {kQueueBucket, kVoteBucket}) {
      change(bucket, [&](node::BucketProperties* of) { of->home = home->text; });
    }
  }
  if (const auto* const closed = settings.Find(kClosedName)) {
    change(kHomeBucket, [&](node::BucketProperties* of) { of->closed = closed->text == "1"; });
  }
  if (const auto* const database = settings.Find(kWritesThroughName)) {
    change(database->text, [](node::BucketProperties* of) { of->gives_up_log = true; });
  }
  if (const auto* const database = settings.Find(kLogDroppedName)) {
    change(database->text, [](node::BucketProperties* of) {
      of->log = false;
      of->consistency = node::Consistency::kEventual;
      of->conflict = node::Conflict::kLastWriter;
    });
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
    for (const std::string_view bucket : {kMovingBucket, kQueueBucket}) {
      if (!made.named().contains(bucket)) continue;
      change(bucket,
             [&](node::BucketProperties* of) { of->regions = SharesOf(std::stoul(set->text)); });
      counts.emplace(bucket, node::BucketProperties().n);
      regions.emplace(bucket, SharesOf(std::stoul(before->text.substr(before->text.rfind(' ')))));
    }
  }
  buckets.SetBefore(settings.replicas_since(), counts, regions);
  buckets.SetReplicasFrom(settings.replicas_from());
  return buckets;
}

}  // namespace eddy::sim
