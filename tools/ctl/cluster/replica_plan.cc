#include "tools/ctl/cluster/replica_plan.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/table.h"
#include "ring/token.h"
#include "server/insight/layout_estimates.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/cluster/free_space.h"
#include "tools/ctl/cluster/layout_plan.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/database_changes.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// Nodes list keys in the order of the ring, so that the first ones say how many there are in all.
struct Sample {
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t up_to = 0;  // the last token
  bool whole = true;

  uint64_t InAll(uint64_t counted) const {
    const double share = static_cast<double>(up_to) / static_cast<double>(UINT64_MAX);
    if (whole || share <= 0) return counted;
    return static_cast<uint64_t>(static_cast<double>(counted) / share);
  }
};

std::optional<Sample> SampleKeys(const GlobalOptions& global, const wire::NodeStatus& status,
                                 const std::string& bucket, const Json& settings) {
  constexpr uint64_t kEnough = 2000;
  auto client = OpenClient(global, Routing::kReplicas, 256);
  if (!client) return std::nullopt;
  KeysOfCluster keys(global, CurrentMembers(status), bucket);
  const auto has_defaults = [&](const std::string& name) {
    return name != "redis" && BucketSettings::ParentOf(name).empty() &&
           !FindSetting(settings, SettingOf(name)).there;
  };
  // The tokens of a colocated database differ only below the slot.
  const unsigned shared_bits = bucket.starts_with(ring::kTogetherPrefix) ? ring::kSlotBits : 0;
  Sample sample;
  const auto enough = [&] {
    sample.whole = sample.keys < kEnough;
    return !sample.whole;
  };
  const LivePass pass = keys.ReadLive(
      client->get(), {.enough = enough}, [&](const ListedKey& key, const wire::ClientReply& found) {
        if (bucket.empty() && !has_defaults(key.bucket)) return;
        ++sample.keys;
        sample.bytes += key.key.size() + insight::ValueBytesOf(found);
        sample.up_to =
            std::max(sample.up_to, ring::TokenOf(key.bucket, key.key).value << shared_bits);
      });
  if (pass.error) return std::nullopt;
  return sample;
}

// Listings leave out items, so the members count the buckets with tables.
std::optional<Sample> MeasureBucket(const GlobalOptions& global, const wire::NodeStatus& status,
                                    const std::string& bucket, const Json& settings) {
  const TablesByName defined = AskTables(global, status).value_or(TablesByName());
  const auto is_in_bucket = [&](const auto& each) {
    return ListedParent(each.second.parent) == bucket;
  };
  if (std::ranges::none_of(defined, is_in_bucket))
    return SampleKeys(global, status, bucket, settings);
  auto usage = EstimateUsageOf(global, status, BucketSettings(BucketsAfter(settings)), {bucket});
  if (!usage) return std::nullopt;
  return Sample{.keys = (*usage)[bucket].keys, .bytes = (*usage)[bucket].bytes};
}

void AddBytes(Json* list, uint64_t bytes, uint32_t partitions) {
  for (Json& part : *list) {
    part["bytes"] = part.at("partitions").get<uint64_t>() * (bytes / std::max(partitions, 1u));
  }
}

}  // namespace

uint64_t EstimateBytes(const GlobalOptions& global, const wire::NodeStatus& status,
                       const std::string& bucket) {
  const auto sample = SampleKeys(global, status, bucket, Json::object());
  return sample ? sample->InAll(sample->bytes) : 0;
}

Result<Json> PlanReplicaMoves(const GlobalOptions& global, const Json& settings,
                              const Json& changes, const std::vector<std::string>& unused) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const auto answer =
      AskJson(global, AddressOfSelf(*status), "settings.change",
              {{"changes", ListOfChanges(settings, changes)}, {"unused", unused}, {"plan", true}});
  if (!answer) return std::unexpected(answer.error());
  try {
    Json plan = {{"buckets", answer->at("replicas")}};
    if (plan.at("buckets").empty()) return plan;
    for (const char* name : {"verdict", "headline", "waits_for"}) {
      if (answer->contains(name)) plan[name] = answer->at(name);
    }
    const uint64_t rate = answer->at("bytes_per_second").get<uint64_t>();
    plan["bytes_per_second"] = rate;
    plan["seconds_least"] = nullptr;
    std::map<std::string, uint64_t> received;
    for (Json& bucket : plan.at("buckets")) {
      const auto sample =
          MeasureBucket(global, *status, bucket.at("name").get<std::string>(), settings);
      bucket["keys"] = sample ? Json(sample->InAll(sample->keys)) : Json();
      if (!sample) continue;
      const uint64_t bytes = sample->InAll(sample->bytes);
      const uint32_t partitions = bucket.contains("colocated") ? 1 : status->partitions;
      AddBytes(&bucket.at("moves"), bytes, partitions);
      AddBytes(&bucket.at("drops"), bytes, partitions);
      for (const Json& move : bucket.at("moves")) {
        received[move.at("to").get<std::string>()] += move.at("bytes").get<uint64_t>();
      }
      uint64_t most = 0;
      for (const auto& [node, of_node] : received) most = std::max(most, of_node);
      if (rate > 0) plan["seconds_least"] = (most + rate - 1) / rate;
    }
    plan["warnings"] = FindSpaceShortage(global, *status, received).warnings;
    return plan;
  } catch (const Json::exception&) {
    return std::unexpected(kUnreadable);
  }
}

void PrintReplicaPlan(const Output& output, const Json& plan) {
  const auto about = [](const Json& part) {
    return part.contains("bytes") ? FormatBytes(part.at("bytes").get<uint64_t>()) : "-";
  };
  size_t empty_databases = 0;
  for (const Json& bucket : plan.at("buckets")) {
    const std::string name = bucket.at("name").get<std::string>();
    const Json& keys = bucket.at("keys");
    if (bucket.contains("colocated") && keys == 0 && plan.at("buckets").size() > 1) {
      ++empty_databases;
      continue;
    }
    output.Line(fmt::format("{}: n = {} (was {}){}", name.empty() ? "all other buckets" : name,
                            bucket.at("n").get<uint64_t>(), bucket.at("n_before").get<uint64_t>(),
                            keys.is_number()
                                ? fmt::format("; about {} key{}", FormatCount(keys.get<uint64_t>()),
                                              keys == 1 ? "" : "s")
                                : ""));
    if (bucket.contains("regions")) {
      output.Line(fmt::format("regions = \"{}\" (was \"{}\")", bucket.value("regions", ""),
                              bucket.value("regions_before", "")));
    }
    std::vector<std::vector<std::string>> rows = {{"from", "to", "partitions", "about"}};
    uint64_t wan_bytes = 0;
    for (const Json& move : bucket.at("moves")) {
      rows.push_back({move.at("from").get<std::string>(), move.at("to").get<std::string>(),
                      fmt::format("{}", move.at("partitions").get<uint64_t>()), about(move)});
      if (move.contains("wan")) wan_bytes += move.value("bytes", uint64_t{0});
    }
    for (const Json& drop : bucket.at("drops")) {
      rows.push_back({drop.at("node").get<std::string>(), "(dropped)",
                      fmt::format("{}", drop.at("partitions").get<uint64_t>()), about(drop)});
    }
    if (rows.size() == 1) {
      output.Line(bucket.contains("regions")
                      ? "No data moves."
                      : "No data moves: the cluster has too few members for more replicas.");
    } else {
      for (const std::string& line : FormatTable(rows)) output.Line(line);
    }
    if (wan_bytes > 0) output.Line(insight::SayWanTransfer(wan_bytes));
  }
  if (empty_databases > 0)
    output.Line(fmt::format("Empty databases that change too: {}.", empty_databases));
  PrintVerdict(output, plan);
  for (const Json& warning : plan.value("warnings", Json::array())) {
    output.Line("Warning: " + warning.get<std::string>());
  }
  const Json& seconds = plan.at("seconds_least");
  if (seconds.is_number() && seconds.get<uint64_t>() > 0) {
    output.Line(fmt::format("This takes at least {}, at {} a second per node (bytes_per_second).",
                            FormatSeconds(seconds.get<uint64_t>()),
                            FormatBytes(plan.at("bytes_per_second").get<uint64_t>())));
  }
}

}  // namespace eddy::tools
