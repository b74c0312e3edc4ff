#include "server/store/bucket_sections.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/database_properties.h"
#include "base/text/figures.h"
#include "node/cluster/settings_book.h"
#include "server/config/cluster_buckets.h"
#include "server/config/config_fields.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"

namespace eddy::server {

namespace {

constexpr std::string_view kBucketSectionsRow = "bucket-sections";

// The values by property, as `eddyctl bucket set` takes them.
using TypedProperties = std::map<std::string, std::string>;
// By bucket. The empty name has the defaults.
using TypedSections = std::map<std::string, TypedProperties>;

TypedProperties TypedPropertiesOf(node::BucketProperties properties) {
  TypedProperties typed;
  for (const Field& field : BucketFields(&properties)) {
    const nlohmann::ordered_json value = field.show();
    typed.emplace(field.key, value.is_string() ? value.get<std::string>() : value.dump());
  }
  return typed;
}

TypedSections TypedSectionsOf(const Config& config) {
  TypedSections sections;
  for (const auto& [bucket, keys] : config.bucket_keys) {
    TypedProperties& section = sections[bucket];
    const TypedProperties all = TypedPropertiesOf(config.buckets.Find(bucket));
    for (const std::string& key : keys) section[key] = all.at(key);
  }
  return sections;
}

std::string SettingOfSection(const std::string& bucket) {
  return bucket.empty() ? std::string(kBucketDefaultsName) : SettingOfBucket(bucket);
}

// nullopt: the directory is new, or was last used by a version that did not record them.
std::optional<TypedSections> RecordedSections(storage::Engine* engine) {
  std::string row;
  const auto found =
      engine->Get(storage::Space::kMeta, kBucketSectionsRow, storage::Tier::kDisk, &row);
  if (!found || *found == storage::Presence::kAbsent) return std::nullopt;
  if (!storage::UnsealRow(kBucketSectionsRow, &row)) return std::nullopt;
  TypedSections sections;
  for (ByteReader reader(row); reader.ok() && !reader.AtEnd();) {
    TypedProperties& section = sections[std::string(reader.Bytes())];
    for (uint64_t count = reader.Varint(); count > 0 && reader.ok(); --count) {
      const std::string key(reader.Bytes());
      section[key] = reader.Bytes();
    }
  }
  return sections;
}

// The assignments that give a bucket with the properties `in_force` the edits of its section.
std::string AssignmentsOfEdits(const TypedProperties& before, const TypedProperties& after,
                               const TypedProperties& configured, const TypedProperties& in_force) {
  std::string words;
  for (const auto& [key, value] : in_force) {
    const auto was = before.find(key);
    const auto is = after.find(key);
    if (configured.at(key) == value) continue;
    if (is != after.end() && (was == before.end() || was->second != is->second)) {
      words += " " + ShellQuoted(key + "=" + is->second);
    } else if (is == after.end() && was != before.end() && was->second == value) {
      words += " " + key + "=";
    }
  }
  return words;
}

std::string CommandOfSection(const std::string& bucket, bool has_properties) {
  if (bucket.empty()) return "eddyctl bucket defaults";
  const bool exists = has_properties || bucket == node::BucketTable::kRedisBucket ||
                      std::ranges::count(ColocatedDatabases(), bucket) > 0;
  return fmt::format("eddyctl bucket {} {}{}", exists ? "set" : "create",
                     bucket.starts_with('-') ? "-- " : "", ShellQuoted(bucket));
}

Status CheckEditsSince(TypedSections before, const Config& config,
                       const cluster::Settings& settings) {
  TypedSections after = TypedSectionsOf(config);
  if (before == after) return {};
  BucketValues values;
  if (settings.version() > 0) {
    values = BucketValuesInForce(config, settings);
  } else {
    // Until its first setting, the cluster's properties are those of its nodes' sections.
    for (const auto& [bucket, section] : before) {
      values[SettingOfSection(bucket)] = nlohmann::json(section).dump();
      after.try_emplace(bucket);
    }
  }
  const auto in_force = BucketsOfValues(values);
  if (!in_force) return {};  // the node reports settings that it cannot apply
  std::vector<std::string> commands;
  for (const auto& [bucket, section] : after) {
    const std::string assignments =
        AssignmentsOfEdits(before[bucket], section, TypedPropertiesOf(config.buckets.Find(bucket)),
                           TypedPropertiesOf(in_force->Find(bucket)));
    if (assignments.empty()) continue;
    commands.push_back(CommandOfSection(bucket, values.contains(SettingOfSection(bucket))) +
                       assignments);
  }
  if (commands.empty()) return {};
  return Fail(Code::kConflict,
              fmt::format("the bucket properties in the configuration were edited, but they count "
                          "only for a new cluster. Undo the edit, and make the change while the "
                          "cluster runs: {}",
                          fmt::join(commands, " && ")));
}

}  // namespace

Status CheckSectionEdits(const Config& before, const Config& after,
                         const cluster::Settings& settings) {
  return CheckEditsSince(TypedSectionsOf(before), after, settings);
}

Status CheckBucketSections(const Config& config, storage::Engine* engine) {
  const auto identity = storage::PeekIdentity(engine);
  // Whoever claims the directory says what is wrong with it.
  if (!identity && identity.error().code != Code::kInvalidArgument) return {};
  if (!identity || identity->layouts.empty()) {
    const auto first = FirstSettingsOf(config);
    if (first || !BootstrapsCluster(config)) return {};
    return Fail(Code::kInvalidArgument,
                fmt::format("a new cluster has linearizable Redis databases, unless databases = "
                            "\"eventual\" is set in [bootstrap]: {}",
                            first.error().text));
  }
  auto recorded = RecordedSections(engine);
  if (!recorded) return {};
  cluster::SettingsBook book;
  std::optional<ring::LayoutHistory> layouts;
  book.Restore(identity->settings, &layouts);
  return CheckEditsSince(*std::move(recorded), config, book.now());
}

void RecordBucketSections(const Config& config, storage::Engine* engine) {
  const TypedSections sections = TypedSectionsOf(config);
  if (RecordedSections(engine) == sections) return;
  std::string row;
  for (const auto& [bucket, section] : sections) {
    AppendBytes(&row, bucket);
    AppendVarint(&row, section.size());
    for (const auto& [key, value] : section) {
      AppendBytes(&row, key);
      AppendBytes(&row, value);
    }
  }
  storage::SealRow(kBucketSectionsRow, &row);
  // A node with a full disk must still start.
  std::ignore =
      engine->Write({{storage::Space::kMeta, std::string(kBucketSectionsRow), std::move(row)}},
                    storage::Logging::kLogged);
}

}  // namespace eddy::server
