#include "tools/backup/bucket_settings.h"

#include <array>
#include <charconv>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/hash.h"
#include "base/ids.h"
#include "tools/backup/backup_manifest.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kDefaults = "bucket_defaults";
constexpr std::string_view kNamed = "bucket.";
constexpr std::string_view kRedisBucket = "redis";

// Whether several values of a key show, how long values live, and where they lie. The others are
// about how safe and how fast a request is.
constexpr std::array<std::string_view, 3> kSeen = {"n", "conflict", "ttl_ms"};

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

const BucketSettings::Values& BucketSettings::Of(std::string_view bucket) const {
  const auto found = named_.find(bucket);
  return found == named_.end() ? defaults_ : found->second;
}

bool BucketSettings::LastWriterWins(std::string_view bucket) const {
  const std::string conflict = Find(Of(bucket), "conflict");
  return conflict.empty() ? bucket == kRedisBucket : conflict == R"("lww")";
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
    return settings;
  } catch (const Json::exception&) {
    return damaged();
  }
}

std::vector<std::string> BucketSettings::DifferencesFrom(const BucketSettings& now) const {
  std::vector<std::string> differences;
  if (!known() || !now.known()) return differences;
  const auto compare = [&](const std::string& name, const Values& then, const Values& today) {
    std::vector<std::string> wanted;
    std::vector<std::string> found;
    for (const std::string_view setting : kSeen) {
      const std::string value = Find(then, setting);
      if (value == Find(today, setting)) continue;
      wanted.push_back(fmt::format("{} = {}", setting, value));
      found.push_back(fmt::format("{} = {}", setting, Find(today, setting)));
    }
    if (wanted.empty()) return;
    differences.push_back(fmt::format("[{}] {}, and is {} here", SectionOf(name),
                                      fmt::join(wanted, ", "), fmt::join(found, ", ")));
  };
  compare("", defaults_, now.defaults_);
  std::set<std::string> names;
  for (const auto& [name, values] : named_) names.insert(name);
  for (const auto& [name, values] : now.named_) names.insert(name);
  for (const std::string& name : names) compare(name, Of(name), now.Of(name));
  return differences;
}

}  // namespace eddy::tools
