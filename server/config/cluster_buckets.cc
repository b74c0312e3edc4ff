#include "server/config/cluster_buckets.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/nearest.h"
#include "server/config/config_fields.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

std::string TextOf(const Json& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

// The keys of a bucket that are set, over what it has otherwise.
Status Apply(std::string_view name, const cluster::Settings::Value& value,
             node::BucketProperties* properties) {
  const Json set = Json::parse(value.text, nullptr, false);
  if (!set.is_object()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} must be a JSON object, such as {{\"r\":1}}", name));
  }
  const std::vector<Field> fields = BucketFields(properties);
  std::vector<std::string> known;
  for (const Field& field : fields) known.emplace_back(field.key);
  for (const auto& [key, given] : set.items()) {
    const auto field = std::ranges::find(fields, key, &Field::key);
    if (field == fields.end()) {
      const auto nearest = Nearest(key, known);
      return Fail(Code::kInvalidArgument,
                  fmt::format("a bucket has no '{}'; {}", key,
                              nearest ? fmt::format("did you mean '{}'?", *nearest)
                                      : fmt::format("it has {}", fmt::join(known, ", "))));
    }
    if (given.is_structured() || !ReadText(*field, TextOf(given))) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} takes {}, and not {}", key, field->expects, given.dump()));
    }
  }
  if (auto quorum = node::ResolveQuorum(*properties, {}, properties->n); !quorum) {
    return std::unexpected(quorum.error());
  }
  return {};
}

Result<std::map<std::string, uint8_t>> ReadReplicasBefore(const std::string& text) {
  std::map<std::string, uint8_t> before;
  const Json said = Json::parse(text, nullptr, false);
  for (const auto& [name, n] : said.items()) {
    const uint64_t count = n.is_number_unsigned() ? n.get<uint64_t>() : 0;
    if (!said.is_object() || count == 0 || count > ring::kWalkMax) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} must be a JSON object, such as {{\"carts\":3}}",
                              cluster::Settings::kReplicasBeforeName));
    }
    before.emplace(name, static_cast<uint8_t>(count));
  }
  return before;
}

Json Shown(node::BucketProperties properties) {
  Json shown = Json::object();
  for (const Field& field : BucketFields(&properties)) shown[std::string(field.key)] = field.show();
  return shown;
}

}  // namespace

std::map<std::string, std::string> BucketSettingsOf(const Config& config) {
  std::map<std::string, std::string> settings;
  Json defaults = Json::object();
  const Json built_in = Shown({});
  const Json said = Shown(config.buckets.defaults());
  for (const auto& [key, value] : said.items()) {
    if (value != built_in.at(key)) defaults[key] = value;
  }
  if (!defaults.empty()) settings.emplace(kBucketDefaultsName, defaults.dump());
  for (const auto& [name, keys] : config.bucket_keys) {
    if (name.empty()) continue;
    Json own = Json::object();
    const Json all = Shown(config.buckets.Find(name));
    for (const auto& [key, value] : all.items()) {
      if (keys.contains(key)) own[key] = value;
    }
    settings.emplace(std::string(kBucketPrefixName) + name, own.dump());
  }
  return settings;
}

Result<node::BucketTable> BucketsOf(const cluster::Settings& settings) {
  node::BucketTable table;
  if (const auto* value = settings.Find(kBucketDefaultsName)) {
    node::BucketProperties defaults;
    if (Status ok = Apply(kBucketDefaultsName, *value, &defaults); !ok) {
      return std::unexpected(ok.error());
    }
    if (Status ok = node::BucketTable::MayBeDefault(defaults); !ok)
      return std::unexpected(ok.error());
    table.SetDefault(defaults);
  }
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(kBucketPrefixName)) continue;
    const std::string bucket = name.substr(kBucketPrefixName.size());
    // Redis clients' own has properties by itself, whatever the defaults are.
    node::BucketProperties properties = table.Find(bucket);
    if (Status ok = Apply(name, value, &properties); !ok) return std::unexpected(ok.error());
    if (Status ok = table.Set(bucket, properties); !ok) return std::unexpected(ok.error());
  }
  if (const auto* moved = settings.Find(cluster::Settings::kReplicasBeforeName)) {
    const auto before = ReadReplicasBefore(moved->text);
    if (!before) return std::unexpected(before.error());
    table.SetBefore(settings.replicas_since(), *before);
  }
  return table;
}

std::map<std::string, uint8_t> ReplicasChanged(const node::BucketTable& before,
                                               const node::BucketTable& after,
                                               const std::set<std::string>& unused) {
  std::map<std::string, uint8_t> changed;
  if (before.defaults().n != after.defaults().n) changed.emplace("", before.defaults().n);
  for (const auto* table : {&before, &after}) {
    for (const auto& [name, properties] : table->named()) {
      const uint8_t n = before.Find(name).n;
      if (n != after.Find(name).n && !unused.contains(name)) changed.emplace(name, n);
    }
  }
  return changed;
}

node::BucketTable BucketsInForce(const Config& config, const cluster::Settings& settings,
                                 const node::BucketTable& before, std::string* wrong) {
  if (settings.version() == 0) return config.buckets;
  auto buckets = BucketsOf(settings);
  if (buckets) return *std::move(buckets);
  *wrong = buckets.error().text;
  return before;
}

std::vector<std::string> BucketsNotObeyed(const Config& config, const node::BucketTable& in_force) {
  std::vector<std::string> differing;
  const auto compare = [&](std::string_view section, const Json& said, const Json& goes_by,
                           const auto& is_said) {
    for (const auto& [key, value] : said.items()) {
      if (!is_said(key) || value == goes_by.at(key)) continue;
      differing.push_back(fmt::format("{}.{} = {}, and the cluster uses {}", section, key,
                                      value.dump(), goes_by.at(key).dump()));
    }
  };
  const Json built_in = Shown({});
  const Json defaults = Shown(config.buckets.defaults());
  compare(kBucketDefaultsName, defaults, Shown(in_force.defaults()),
          [&](const std::string& key) { return defaults.at(key) != built_in.at(key); });
  for (const auto& [name, keys] : config.bucket_keys) {
    if (name.empty()) continue;
    compare(fmt::format("bucket.{}", name), Shown(config.buckets.Find(name)),
            Shown(in_force.Find(name)), [&](const std::string& key) { return keys.contains(key); });
  }
  return differing;
}

}  // namespace eddy::server
