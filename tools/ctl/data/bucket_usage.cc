#include "tools/ctl/data/bucket_usage.h"

#include <optional>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "ring/region.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

// What a record takes besides its name and values, where a node does not say.
constexpr uint64_t kOverheadPerKeyBytes = 60;

std::optional<UsageByBucket> CountAtMember(const GlobalOptions& global,
                                           const wire::MemberStatus& member,
                                           const std::set<std::string>& named, Progress* progress,
                                           uint64_t* records) {
  UsageByBucket usage;
  auto arguments = nlohmann::ordered_json::object();
  for (const std::string& bucket : named) {
    arguments["buckets_base64"].push_back(EncodeBase64(bucket, Base64::kStandard));
  }
  try {
    for (;;) {
      const auto page = AskJson(global, AddressOf(member), "buckets.page", arguments);
      if (!page) return std::nullopt;
      for (const auto& bucket : page->at("buckets")) {
        const auto name =
            DecodeBase64(bucket.at("bucket_base64").get<std::string>(), Base64::kStandard);
        const auto keys = bucket.at("keys").get<uint64_t>();
        const auto bytes = bucket.at("bytes").get<uint64_t>();
        BucketUsage& sum = usage[name.value_or("")];
        sum.keys += keys;
        sum.bytes += bytes;
        sum.stored_bytes += bucket.value("stored_bytes", bytes + keys * kOverheadPerKeyBytes);
        sum.siblings += bucket.at("keys_with_siblings").get<uint64_t>();
      }
      // Items have the replicas of their table's parent, so they share its losses.
      for (const auto& tables : page->value("tables", nlohmann::ordered_json::array())) {
        BucketUsage& sum = usage[tables.at("parent").get<std::string>()];
        sum.keys += tables.at("items").get<uint64_t>();
        sum.bytes += tables.at("bytes").get<uint64_t>();
      }
      *records += page->at("records").get<uint64_t>();
      progress->Update(0, std::nullopt, *records);
      if (page->value("cursor", nlohmann::ordered_json()).is_null()) return usage;
      arguments["cursor"] = page->at("cursor");
    }
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace

std::map<std::string, size_t> DataMembersByRegion(const wire::NodeStatus& status) {
  std::map<std::string, size_t> regions;
  for (const wire::MemberStatus& member : CurrentMembers(status)) {
    if (member.weight > 0) ++regions[ring::ShownRegionName(member.region)];
  }
  return regions;
}

Result<bool> IsUnused(const GlobalOptions& global, const std::string& bucket) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  auto client = OpenClient(global, Routing::kReplicas, 256);
  if (!client) return std::unexpected(client.error());
  KeysOfCluster keys(global, CurrentMembers(*status), bucket);
  bool used = false;
  const LivePass pass =
      keys.ReadLive(client->get(), {.enough = [&] { return used; }},
                    [&](const ListedKey&, const wire::ClientReply&) { used = true; });
  if (!used && pass.error) return std::unexpected(*pass.error);
  return !used;
}

Result<UsageByBucket> CountUsage(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  auto client = OpenClient(global, Routing::kReplicas, 256);
  if (!client) return std::unexpected(client.error());
  Progress progress(
      "keys", global.output.err_is_terminal() && !global.output.quiet() && !global.output.json());
  KeysOfCluster keys(global, CurrentMembers(*status), "");
  UsageByBucket usage;
  uint64_t read = 0;
  const LivePass pass =
      keys.ReadLive(client->get(), {}, [&](const ListedKey& key, const wire::ClientReply& found) {
        BucketUsage& of = usage[key.bucket];
        ++of.keys;
        of.bytes += insight::ValueBytesOf(found);
        of.stored_bytes += key.key.size() + insight::ValueBytesOf(found) + kOverheadPerKeyBytes;
        of.siblings += found.siblings.size() > 1 ? 1 : 0;
        progress.Update(0, std::nullopt, ++read);
      });
  progress.Hide();
  if (pass.error) return std::unexpected(*pass.error);
  if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
  return usage;
}

Result<UsageByBucket> EstimateUsage(const GlobalOptions& global, const wire::NodeStatus& status,
                                    const BucketSettings& buckets) {
  return EstimateUsageOf(global, status, buckets, {});
}

Result<UsageByBucket> EstimateUsageOf(const GlobalOptions& global, const wire::NodeStatus& status,
                                      const BucketSettings& buckets,
                                      const std::set<std::string>& named) {
  const Output& output = global.output;
  Progress progress("records counted",
                    output.err_is_terminal() && !output.quiet() && !output.json());
  uint64_t records = 0;
  UsageByBucket usage;
  bool any_counted = false;
  for (const auto& [region, members] : DataMembersByRegion(status)) {
    std::vector<UsageByBucket> counted;
    for (const wire::MemberStatus& member : CurrentMembers(status)) {
      if (!member.reachable || member.weight == 0) continue;
      if (ring::ShownRegionName(member.region) != region) continue;
      auto held = CountAtMember(global, member, named, &progress, &records);
      if (held) counted.push_back(*std::move(held));
    }
    any_counted = any_counted || !counted.empty();
    const auto replicas_of = [&, &name = region](const std::string& bucket) {
      for (const auto& share : buckets.RegionsOf(bucket)) {
        if (share.region == name) return share.n;
      }
      return buckets.NumberOf(bucket, "n");
    };
    insight::AddRegionUsage(counted, members, replicas_of, &usage);
  }
  progress.Hide();
  if (!any_counted) return CountUsage(global);
  return usage;
}

}  // namespace eddy::tools
