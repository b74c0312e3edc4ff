#include "server/store/cache_limits.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/database_properties.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "node/cluster/settings_book.h"
#include "server/admin/admin_buckets.h"
#include "server/config/cluster_buckets.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"

namespace eddy::server {

namespace {

constexpr std::string_view kCacheLimitsRow = "cache-limits";

using LimitByCache = std::map<std::string, uint64_t>;

LimitByCache CacheLimitsOf(const node::BucketTable& table) {
  LimitByCache limits;
  for (const std::string& name : DistinctBuckets(table)) {
    if (table.Find(name).is_cache()) limits[name] = table.Find(name).bytes_max;
  }
  return limits;
}

// nullopt: the directory is new, or was last used by a version that did not record them.
std::optional<LimitByCache> RecordedCacheLimits(storage::Engine* engine) {
  std::string row;
  const auto found =
      engine->Get(storage::Space::kMeta, kCacheLimitsRow, storage::Tier::kDisk, &row);
  if (!found || *found == storage::Presence::kAbsent) return std::nullopt;
  if (!storage::UnsealRow(kCacheLimitsRow, &row)) return std::nullopt;
  LimitByCache limits;
  for (ByteReader reader(row); reader.ok() && !reader.AtEnd();) {
    const std::string name(reader.Bytes());
    limits[name] = reader.Varint();
  }
  return limits;
}

bool UsesConfiguredBuckets(storage::Engine* engine) {
  const auto identity = storage::PeekIdentity(engine);
  if (!identity) return false;
  cluster::SettingsBook book;
  std::optional<ring::LayoutHistory> layouts;
  book.Restore(identity->settings, &layouts);
  return book.now().version() == 0;
}

}  // namespace

Result<std::vector<std::string>> CheckCacheLimits(storage::Engine* engine,
                                                  const node::BucketTable& configured,
                                                  WallTime now) {
  const auto before = RecordedCacheLimits(engine);
  if (!before || !UsesConfiguredBuckets(engine)) return {};
  LimitByCache lowered = CacheLimitsOf(configured);
  std::erase_if(lowered, [&](const auto& each) {
    return before->contains(each.first) && before->at(each.first) <= each.second;
  });
  if (lowered.empty()) return {};

  std::map<std::string, std::pair<uint64_t, uint64_t>> held;  // keys and bytes
  for (auto arguments = nlohmann::ordered_json::object();;) {
    const AdminAnswer page = CountBucketsPage(engine, now, arguments);
    if (!page) return std::unexpected(page.error());
    for (const auto& bucket : page->at("buckets")) {
      const auto name = bucket.at("bucket_base64").get<std::string>();
      auto& [keys, bytes] = held[DecodeBase64(name, Base64::kStandard).value_or("")];
      keys += bucket.at("keys").get<uint64_t>();
      bytes += bucket.at("stored_bytes").get<uint64_t>();
    }
    if (!page->contains("cursor")) break;
    arguments["cursor"] = page->at("cursor");
  }
  std::vector<std::string> warnings;
  for (const auto& [name, limit] : lowered) {
    const auto [keys, bytes] = held[name];
    if (bytes <= limit) continue;
    warnings.push_back(fmt::format(
        "the new bytes_max of {} deletes keys of bucket {}, of which this node holds {} keys ({})",
        FormatBytes(limit), Quoted(name), FormatCount(keys), FormatBytes(bytes)));
    if (limit >= kEvictingLimitBytesMin) continue;
    return Fail(
        Code::kConflict,
        fmt::format(
            "not starting, because {}. Add the unit if it is missing. Otherwise start with the "
            "former value, and run 'eddyctl bucket set {} bytes_max={}', which asks first",
            warnings.back(), name, limit));
  }
  return warnings;
}

void RecordCacheLimits(storage::Engine* engine, const node::BucketTable& configured) {
  const LimitByCache limits = CacheLimitsOf(configured);
  if (RecordedCacheLimits(engine) == limits) return;
  std::string row;
  for (const auto& [name, limit] : limits) {
    AppendBytes(&row, name);
    AppendVarint(&row, limit);
  }
  storage::SealRow(kCacheLimitsRow, &row);
  // A node with a full disk must still start.
  std::ignore =
      engine->Write({{storage::Space::kMeta, std::string(kCacheLimitsRow), std::move(row)}},
                    storage::Logging::kLogged);
}

}  // namespace eddy::server
