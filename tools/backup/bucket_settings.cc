#include "tools/backup/bucket_settings.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "base/hash.h"
#include "base/ids.h"
#include "base/ordered_bucket.h"
#include "ring/region.h"
#include "tools/backup/backup_manifest.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kDefaults = "bucket_defaults";
constexpr std::string_view kNamed = "bucket.";
constexpr std::string_view kRedisBucket = "redis";

// The properties of a bucket for which nothing is set. They cannot change, because stored settings
// leave them out.
BucketSettings::Values BuiltInProperties() {
  return {{"consistency", R"("eventual")"},
          {"log", "false"},
          {"log_databases", "false"},
          {"n", "3"},
          {"pr", "0"},
          {"pw", "0"},
          {"w_zones", "1"},
          {"sloppy", "true"},
          {"conflict", R"("siblings")"},
          {"ttl_ms", "0"},
          {"reap_minutes", "0"},
          {"siblings_max", "100"},
          {"bytes_max", R"("0")"},
          {"closed", "false"},
          {"indexes", R"("")"},
          {"staleness", R"("off")"},
          {"regions", R"("")"},
          {"home", R"("")"},
          {"failover", R"("any")"},
          {"w_regions", "1"},
          {"point_in_time", "false"}};
}

// Redis database 0 does not inherit the defaults.
BucketSettings::Values BuiltInRedisProperties() {
  BucketSettings::Values values = BuiltInProperties();
  values["conflict"] = R"("lww")";
  return values;
}

// Nor do the tables that name no bucket.
const BucketSettings::Values& BuiltInTableProperties() {
  static const BucketSettings::Values kValues = [] {
    BucketSettings::Values values = BuiltInProperties();
    values["consistency"] = R"("linearizable")";
    return values;
  }();
  return kValues;
}

// Whether the bucket inherits from Redis database 0, by the rule of node/routing/bucket.cc.
bool IsRedisDatabase(std::string_view bucket) {
  const size_t size = kRedisBucket.size();
  return bucket.size() > size + 1 && bucket.size() <= size + 3 &&
         bucket.starts_with(kRedisBucket) && bucket[size] == ':';
}

BucketSettings::Values Overlaid(BucketSettings::Values values, const BucketSettings::Values& own) {
  for (const auto& [property, value] : own) values[property] = value;
  return values;
}

std::string ChecksumOf(const Json& object) {
  const Digest digest = Hash128(object.dump(-1, ' ', false, Json::error_handler_t::replace));
  return IdToHex(digest.high, digest.low);
}

Json ToObject(const BucketSettings::Values& values) {
  Json object = Json::object();
  for (const auto& [setting, value] : values) object[setting] = Json::parse(value);
  return object;
}

BucketSettings::Values FromObject(const Json& object) {
  BucketSettings::Values values;
  for (const auto& [setting, value] : object.items()) {
    if (!value.is_null()) values[setting] = value.dump();
  }
  return values;
}

std::string Find(const BucketSettings::Values& values, std::string_view setting) {
  const auto found = values.find(std::string(setting));
  return found == values.end() ? std::string() : found->second;
}

// As a section's name stands in TOML.
std::string SectionOf(const std::string& bucket) {
  if (bucket.empty()) return std::string(kDefaults);
  const bool bare =
      bucket.find_first_not_of(
          "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") == std::string::npos;
  return std::string(kNamed) +
         (bare ? bucket : Json(bucket).dump(-1, ' ', false, Json::error_handler_t::replace));
}

}  // namespace

BucketSettings::BucketSettings(const Json& shown) {
  for (const Json& setting : shown.at("settings")) {
    const auto section = setting.at("section").get<std::string>();
    const Json& value = setting.at("value");
    Values* values = nullptr;
    if (section == kDefaults) values = &defaults_;
    if (section.starts_with(kNamed)) values = &named_[section.substr(kNamed.size())];
    if (values != nullptr && !value.is_null()) {
      (*values)[setting.at("key").get<std::string>()] = value.dump();
    }
  }
}

BucketSettings::BucketSettings(const Own& own) : defaults_(BuiltInProperties()) {
  named_.emplace(kRedisBucket, BuiltInRedisProperties());
  // In the order of names, each bucket follows the one that it inherits from.
  for (const auto& [bucket, properties] : own) {
    const bool is_ordinary = bucket == kBuiltInParent && !properties.contains(kHoldsTables);
    Values values = Overlaid(is_ordinary ? defaults_ : Of(bucket), properties);
    const auto is_given = [&](std::string_view name) {
      return properties.contains(std::string(name));
    };
    if (bucket != kRedisBucket) values["log_databases"] = "false";
    if (IsRedisDatabase(bucket) && !is_given("closed")) values["closed"] = "false";
    if (!is_given("log") && std::ranges::any_of(kPropertiesWithoutLog, is_given)) {
      values["log"] = "false";
    }
    (bucket.empty() ? defaults_ : named_[bucket]) = std::move(values);
    if (bucket != kRedisBucket || Find(Of(bucket), "log_databases") != "true") continue;
    logged_ =
        Overlaid(Of(bucket), {{"log", "true"}, {"log_databases", "false"}, {"closed", "false"}});
  }
}

std::string BucketSettings::ParentOf(std::string_view bucket) {
  return std::string(IsRedisDatabase(bucket) ? kRedisBucket : "");
}

std::string BucketSettings::TextOf(std::string_view bucket, std::string_view property) const {
  std::string text = Find(Of(bucket), property);
  std::erase(text, '"');
  return text;
}

uint64_t BucketSettings::NumberOf(std::string_view bucket, std::string_view property) const {
  const std::string text = TextOf(bucket, property);
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::vector<BucketSettings::RegionShare> BucketSettings::RegionsOf(std::string_view bucket) const {
  std::string text = TextOf(bucket, "regions");
  std::erase(text, ' ');
  std::vector<RegionShare> shares;
  std::istringstream parts(text);
  for (std::string part; std::getline(parts, part, ',');) {
    const size_t colon = part.find(':');
    RegionShare share{.region = part.substr(0, colon), .n = NumberOf(bucket, "n")};
    if (colon != std::string::npos) {
      std::from_chars(part.data() + colon + 1, part.data() + part.size(), share.n);
    }
    shares.push_back(std::move(share));
  }
  return shares;
}

BucketSettings::Own BucketSettings::OwnProperties() const {
  Own own;
  const auto add = [&](const std::string& bucket, const Values& inherited, bool always) {
    Values values = Of(bucket);
    std::erase_if(values,
                  [&](const auto& each) { return Find(inherited, each.first) == each.second; });
    if (always || !values.empty()) own.emplace(bucket, std::move(values));
  };
  add("", BuiltInProperties(), false);
  for (const auto& [bucket, values] : named_) {
    if (bucket == kRedisBucket) {
      add(bucket, BuiltInRedisProperties(), false);
    } else {
      add(bucket, Of(IsRedisDatabase(bucket) ? kRedisBucket : ""), true);
    }
  }
  return own;
}

size_t BucketSettings::ReplicasIn(std::string_view bucket, const std::string& region) const {
  if (const auto table = OrderedBucket::Parse(bucket)) bucket = ListedParent(table->parent);
  const std::vector<RegionShare> shares = RegionsOf(bucket);
  if (shares.empty()) return known() ? NumberOf(bucket, "n") : 3;
  const auto share = std::ranges::find(shares, ring::ShownRegionName(region), &RegionShare::region);
  return share == shares.end() ? 0 : share->n;
}

size_t BucketSettings::WriteQuorum(std::string_view bucket, size_t replicas) const {
  const size_t majority = std::min(replicas, replicas / 2 + 1);
  // A table does not inherit its parent's w.
  if (IsOrderedBucket(bucket) || Linearizable(bucket) || HasLog(bucket)) return majority;
  const size_t w = NumberOf(bucket, "w");
  return std::min(replicas, std::max<size_t>(w == 0 ? majority : w, NumberOf(bucket, "pw")));
}

size_t BucketSettings::WriteQuorumMin(size_t machines) const {
  const auto quorum_of = [&](std::string_view bucket) {
    const auto number = [&](std::string_view property, size_t otherwise) {
      const std::string text = Find(Of(bucket), property);
      std::from_chars(text.data(), text.data() + text.size(), otherwise);
      return otherwise;
    };
    const size_t majority = std::min(number("n", 3), machines) / 2 + 1;
    return Linearizable(bucket) ? majority : std::max(number("w", majority), number("pw", 0));
  };
  size_t least = quorum_of("");
  for (const auto& [bucket, values] : named_) least = std::min(least, quorum_of(bucket));
  return least;
}

bool BucketSettings::Closed(std::string_view bucket) const {
  if (IsRedisDatabase(bucket) && !named_.contains(bucket)) return false;
  return Find(Of(bucket), "closed") == "true";
}

bool BucketSettings::Linearizable(std::string_view bucket) const {
  return Find(Of(bucket), "consistency") == R"("linearizable")" && !HasLog(bucket);
}

bool BucketSettings::HasLog(std::string_view bucket) const {
  return Find(Of(bucket), "log") == "true";
}

const BucketSettings::Values& BucketSettings::Of(std::string_view bucket) const {
  auto found = named_.find(bucket);
  if (found == named_.end() && bucket == kBuiltInParent) return BuiltInTableProperties();
  if (found == named_.end() && IsRedisDatabase(bucket)) {
    if (!logged_.empty()) return logged_;
    found = named_.find(kRedisBucket);
  }
  return found == named_.end() ? defaults_ : found->second;
}

bool BucketSettings::LastWriterWins(std::string_view bucket) const {
  const std::string conflict = Find(Of(bucket), "conflict");
  return conflict.empty() ? bucket == kRedisBucket || IsRedisDatabase(bucket)
                          : conflict == R"("lww")";
}

std::chrono::milliseconds BucketSettings::TtlOf(std::string_view bucket) const {
  const std::string ttl = Find(Of(bucket), "ttl_ms");
  int64_t ms = 0;
  std::from_chars(ttl.data(), ttl.data() + ttl.size(), ms);
  return std::chrono::milliseconds(ms);
}

std::string BucketSettings::Encode() const {
  Json buckets = Json::array();
  for (const auto& [name, values] : named_) {
    buckets.push_back({{"name", name}, {"settings", ToObject(values)}});
  }
  Json object = {{"eddy_buckets", kBucketsFormat},
                 {"defaults", ToObject(defaults_)},
                 {"buckets", std::move(buckets)}};
  object["checksum"] = ChecksumOf(object);
  return object.dump(1, ' ', false, Json::error_handler_t::replace) + "\n";
}

Result<BucketSettings> BucketSettings::Decode(std::string_view text) {
  const auto damaged = [] {
    return Fail(Code::kCorruption, fmt::format("{} is damaged", kBucketsFileName));
  };
  auto parsed = ParseJsonInput(text, DocumentJsonLimits(kManifestBytesMax));
  if (!parsed && parsed.error().code == Code::kTooLarge) {
    return Fail(Code::kCorruption,
                fmt::format("{} is damaged ({})", kBucketsFileName, parsed.error().text));
  }
  Json object = std::move(parsed).value_or(Json());
  if (!object.is_object()) return damaged();
  try {
    const auto format = object.at("eddy_buckets").get<uint64_t>();
    if (format > kBucketsFormat) {
      return Fail(Code::kWrongCluster,
                  fmt::format("{} has format {}, and this eddyctl reads up to {}: use the eddyctl "
                              "of a newer version",
                              kBucketsFileName, format, kBucketsFormat));
    }
    const auto checksum = object.at("checksum").get<std::string>();
    object.erase("checksum");
    if (checksum != ChecksumOf(object)) return damaged();
    BucketSettings settings;
    settings.defaults_ = FromObject(object.at("defaults"));
    for (const Json& bucket : object.at("buckets")) {
      settings.named_[bucket.at("name").get<std::string>()] = FromObject(bucket.at("settings"));
    }
    // In a backup without the property `indexes`, metadata=false means that it is unset.
    if (!settings.defaults_.contains("indexes")) {
      const auto is_unset = [](const auto& each) {
        return each.first == "metadata" && each.second == "false";
      };
      std::erase_if(settings.defaults_, is_unset);
      for (auto& [name, values] : settings.named_) std::erase_if(values, is_unset);
    }
    return settings;
  } catch (const Json::exception&) {
    return damaged();
  }
}

std::vector<std::string> BucketSettings::DifferencesFrom(const BucketSettings& now,
                                                         const std::string& bucket) const {
  std::vector<std::string> differences;
  if (!known() || !now.known()) return differences;
  std::set<std::string> names = {bucket};
  if (bucket.empty()) {
    for (const auto& [name, values] : named_) names.insert(name);
    for (const auto& [name, values] : now.named_) names.insert(name);
  }
  for (const std::string& name : names) {
    const Values then = Overlaid(BuiltInProperties(), Of(name));
    const Values today = Overlaid(BuiltInProperties(), now.Of(name));
    std::vector<std::string> wanted;
    std::vector<std::string> found;
    for (const auto& [property, either] : Overlaid(then, today)) {
      const auto text = [&key = property](const Values& values) {
        return values.contains(key) ? fmt::format("{} = {}", key, values.at(key)) : key + " unset";
      };
      if (text(then) == text(today)) continue;
      wanted.push_back(text(then));
      found.push_back(text(today));
    }
    if (wanted.empty()) continue;
    differences.push_back(fmt::format("[{}] {}, but {} here", SectionOf(name),
                                      fmt::join(wanted, ", "), fmt::join(found, ", ")));
  }
  return differences;
}

}  // namespace eddy::tools
