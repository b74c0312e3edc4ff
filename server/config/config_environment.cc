// ReadEnvironment: settings by environment variables, as containers are given them.
#include <algorithm>
#include <cctype>
#include <map>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/text/nearest.h"
#include "server/config/config.h"
#include "server/config/config_fields.h"
#include "server/config/service_variables.h"

namespace eddy::server {

namespace {

constexpr std::string_view kPrefix = "EDDY_";
constexpr std::string_view kSeeds = "EDDY_SEEDS";
constexpr std::string_view kBucketPrefix = "EDDY_BUCKET_";
constexpr std::string_view kBucketDefaultsPrefix = "EDDY_BUCKET_DEFAULTS_";
// Whose names begin like ours: the command line's, and eddyctl's.
constexpr std::string_view kOthers[] = {kConfigVariable, "EDDY_NODE", "EDDY_USER",
                                        "EDDY_PASSWORD", "EDDY_CA",   "EDDY_CERT"};

// The beginnings of former names, each with its replacement.
constexpr std::pair<std::string_view, std::string_view> kRenamed[] = {
    {"EDDY_DOORS_", "EDDY_LISTENERS_"}, {"EDDY_TLS_AUTHORITY", "EDDY_TLS_CA"}};

std::string Capitals(std::string_view text) {
  std::string capitals(text);
  std::ranges::transform(capitals, capitals.begin(),
                         [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return capitals;
}

struct BucketVariable {
  std::string_view variable;
  std::string_view key;
  std::string_view text;
};

class EnvironmentReader {
 public:
  explicit EnvironmentReader(Config* config) : config_(config), sections_(SectionsOf(config)) {
    for (const Section& section : sections_) {
      for (const Field& field : section.fields) {
        settings_.emplace(VariableOf(section.name, field.key), &field);
      }
    }
  }

  std::vector<ConfigError> Read(std::span<const std::string> environment) {
    for (const std::string& variable : environment) {
      const std::string_view whole = variable;
      const size_t equals = whole.find('=');
      if (!whole.starts_with(kPrefix) || equals == std::string_view::npos) continue;
      const std::string_view name = whole.substr(0, equals);
      const std::string_view text = whole.substr(equals + 1);
      if (text.empty() || std::ranges::count(kOthers, name) > 0) continue;
      if (name.starts_with(kBucketDefaultsPrefix)) {
        SortBucketVariable(name, kBucketDefaultsPrefix, text);
      } else if (name.starts_with(kBucketPrefix)) {
        SortBucketVariable(name, kBucketPrefix, text);
      } else {
        ReadSetting(name, text);
      }
    }
    for (const auto& [name, variables] : buckets_) ReadBucket(name, variables);
    return std::move(errors_);
  }

 private:
  void Report(std::string_view variable, std::string text) {
    errors_.push_back({std::string(variable), std::move(text)});
  }

  void ReadField(std::string_view variable, const Field& field, std::string_view text) {
    if (ReadText(field, text)) return;
    Report(variable, fmt::format("expected {}, found '{}'", field.expects, text));
  }

  void ReadSetting(std::string_view variable, std::string_view text) {
    if (variable == kSeeds) {
      if (auto seeds = ParseSeeds(text)) {
        config_->seeds = *std::move(seeds);
      } else {
        Report(variable, seeds.error().text);
      }
      return;
    }
    if (const auto setting = settings_.find(variable); setting != settings_.end()) {
      return ReadField(variable, *setting->second, text);
    }
    std::vector<std::string> known = {std::string(kSeeds)};
    for (const std::string_view other : kOthers) known.emplace_back(other);
    for (const auto& [name, field] : settings_) known.push_back(name);
    ReportUnknown(variable, text, known);
  }

  void ReportUnknown(std::string_view variable, std::string_view text,
                     const std::vector<std::string>& known) {
    if (IsOfService(variable, text)) return;
    for (const auto& [former, current] : kRenamed) {
      if (!variable.starts_with(former)) continue;
      return Report(variable, fmt::format("this is a former name: rename it to {}{}", current,
                                          variable.substr(former.size())));
    }
    const auto nearest = Nearest(variable, known);
    Report(variable,
           fmt::format(
               "there is no such setting; {}",
               nearest
                   ? fmt::format("did you mean {}?", *nearest)
                   : "unset the variable, or see the settings in docs/reference/configuration.md"));
  }

  // Finds out which bucket's it is. `prefix` is that of all buckets, or that of the defaults.
  void SortBucketVariable(std::string_view variable, std::string_view prefix,
                          std::string_view text) {
    const std::string_view rest = variable.substr(prefix.size());
    node::BucketProperties ignored;
    std::vector<std::string> known;
    for (const Field& field : BucketFields(&ignored)) {
      const std::string key = Capitals(field.key);
      known.push_back(fmt::format("{}{}", prefix, key));
      if (prefix == kBucketDefaultsPrefix) {
        if (rest == key) return buckets_[""].push_back({variable, field.key, text});
      } else if (rest.size() > key.size() + 1 && rest.ends_with(fmt::format("_{}", key))) {
        const std::string_view bucket = rest.substr(0, rest.size() - key.size() - 1);
        return buckets_[std::string(bucket)].push_back({variable, field.key, text});
      }
    }
    if (prefix == kBucketDefaultsPrefix) return ReportUnknown(variable, text, known);
    if (IsOfService(variable, text)) return;
    Report(variable,
           "there is no such setting; a bucket's are EDDY_BUCKET_NAME_N, and so on with "
           "each of its keys");
  }

  void ReadBucket(const std::string& name, const std::vector<BucketVariable>& variables) {
    node::BucketProperties properties = config_->buckets.Find(name);
    const std::vector<Field> fields = BucketFields(&properties);
    const size_t errors_before = errors_.size();
    for (const auto& [variable, key, text] : variables) {
      ReadField(variable, *std::ranges::find(fields, key, &Field::key), text);
      config_->bucket_keys[name].emplace(key);
    }
    if (errors_.size() != errors_before) return;
    Status ok;
    if (!name.empty()) {
      ok = config_->buckets.Set(name, properties);
    } else if (auto quorum = node::ResolveQuorum(properties, {}, properties.n); !quorum) {
      ok = std::unexpected(quorum.error());
    } else if (ok = node::BucketTable::MayBeDefault(properties); ok) {
      config_->buckets.SetDefault(properties);
      ok = RenewBuckets();
    }
    if (!ok) Report(variables.front().variable, ok.error().text);
  }

  // After the defaults have changed: what a bucket does not say itself is as they are.
  Status RenewBuckets() {
    for (const auto& [name, keys] : config_->bucket_keys) {
      // The bucket redis has properties of its own.
      if (name.empty() || name == node::BucketTable::kRedisBucket) continue;
      node::BucketProperties before = config_->buckets.Find(name);
      node::BucketProperties after = config_->buckets.defaults();
      const std::vector<Field> said = BucketFields(&before);
      const std::vector<Field> renewed = BucketFields(&after);
      for (size_t i = 0; i < said.size(); ++i) {
        if (!keys.contains(said[i].key)) continue;
        const nlohmann::ordered_json value = said[i].show();
        CHECK(ReadText(renewed[i], value.is_string() ? value.get<std::string>() : value.dump()));
      }
      if (Status ok = config_->buckets.Set(name, after); !ok) return ok;
    }
    return {};
  }

  Config* const config_;
  const std::vector<Section> sections_;
  std::map<std::string, const Field*, std::less<>> settings_;  // by variable

  // By bucket; the empty name, which comes first, means the defaults.
  std::map<std::string, std::vector<BucketVariable>> buckets_;

  std::vector<ConfigError> errors_;
};

}  // namespace

std::string VariableOf(std::string_view section, std::string_view key) {
  const std::string name = Capitals(key);
  return section.empty() ? fmt::format("{}{}", kPrefix, name)
                         : fmt::format("{}{}_{}", kPrefix, Capitals(section), name);
}

std::vector<ConfigError> ReadEnvironment(std::span<const std::string> environment, Config* config) {
  return EnvironmentReader(config).Read(environment);
}

}  // namespace eddy::server
