#include "tools/ctl/data/bucket_properties.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "base/text/nearest.h"
#include "base/text/size_text.h"
#include "base/text/text.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"
#include "wire/named_quorum.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

BucketSettings::Own BucketsAfter(const Json& settings, const Json& changes) {
  SettingValues values;
  const Json stored = settings.value("values", Json::object());
  for (const auto& [name, each] : stored.items()) {
    if (IsBucketSetting(name)) values[name] = each.value("value", Json::object()).dump();
  }
  for (const auto& [name, value] : changes.items()) {
    values.erase(name);
    if (!value.is_null()) values[name] = ToText(value);
  }
  return BucketPropertiesIn(values);
}

std::vector<std::string> ReplaceQuorumNames(const Json& settings, const std::string& setting,
                                            Json* changes) {
  std::vector<std::string> notes;
  Json& properties = changes->at(setting);
  for (const char* property : {"r", "w", "pr", "pw"}) {
    if (!properties.contains(property) || !properties.at(property).is_string()) continue;
    const auto name = properties.at(property).get<std::string>();
    const auto size = wire::ParseQuorumSize(name);
    if (!size) continue;  // the node says what is wrong with it
    const std::string bucket =
        setting == kBucketDefaults ? "" : setting.substr(SettingOf("").size());
    const auto n = static_cast<uint8_t>(
        BucketSettings(BucketsAfter(settings, *changes)).NumberOf(bucket, "n"));
    const uint8_t number = wire::ResolveQuorumSize(*size, n);
    properties[property] = number;
    if (!wire::IsNamedQuorum(*size)) continue;
    notes.push_back(
        fmt::format("{0}={1} is stored as {0}={2}, for n={3}: set it again if you change n.",
                    property, name, number, n));
  }
  return notes;
}

std::string InWords(const Json& properties) {
  std::vector<std::string> words;
  for (const auto& [key, value] : properties.items()) {
    words.push_back(
        fmt::format("{}={}", key, value.is_string() ? value.get<std::string>() : value.dump()));
  }
  return fmt::format("{}", fmt::join(words, " "));
}

Result<Json> WithProperties(Json properties, const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    const size_t equals = word.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("'{}' is not KEY=VALUE, such as r=1 or conflict=lww", word));
    }
    const std::string key = word.substr(0, equals);
    const std::string text = word.substr(equals + 1);
    if (text.empty()) {
      properties.erase(key);
      continue;
    }
    const Json value = ParseJsonInput(text, kArgumentJsonLimits).value_or(Json());
    properties[key] = value.is_number() || value.is_boolean() ? value : Json(text);
    if (key == "bytes_max" && !value.is_number()) {
      if (const auto bytes = ParseTypedSize(text)) properties[key] = SizeForNodes(*bytes);
    }
  }
  return properties;
}

Status CheckRemovedProperties(const GlobalOptions& global, const Json& properties,
                              const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    const std::string key = word.substr(0, word.find('='));
    if (word != key + "=" || properties.contains(key)) continue;
    const auto status = AskStatus(global);
    if (!status) return std::unexpected(status.error());
    const auto config = AskJson(global, AddressOfSelf(*status), "config.show", Json::object());
    if (!config) return {};
    std::vector<std::string> known;
    for (const Json& setting : config->value("settings", Json::array())) {
      if (setting.value("section", "") == kBucketDefaults)
        known.push_back(setting.value("key", ""));
    }
    const auto nearest = Nearest(key, known);
    if (known.empty() || std::ranges::count(known, key) > 0) continue;
    return Fail(Code::kInvalidArgument,
                fmt::format("a bucket has no {}; {}", Quoted(key),
                            nearest ? fmt::format("did you mean '{}'?", *nearest)
                                    : fmt::format("it has {}", fmt::join(known, ", "))));
  }
  return {};
}

std::string BucketArgument(const std::string& bucket) {
  return (bucket.starts_with('-') ? "-- " : "") + ShellQuoted(bucket);
}

}  // namespace eddy::tools
