#include "tools/ctl/data/bucket_properties.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "base/text/nearest.h"
#include "base/text/text.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"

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
  const std::string bucket = setting == kBucketDefaults ? "" : setting.substr(SettingOf("").size());
  const uint64_t n = BucketSettings(BucketsAfter(settings, *changes)).NumberOf(bucket, "n");
  return insight::ReplaceQuorumNames(static_cast<uint8_t>(n), &changes->at(setting));
}

std::string InWords(const Json& properties) {
  std::vector<std::string> words;
  for (const auto& [key, value] : properties.items()) {
    words.push_back(
        fmt::format("{}={}", key, value.is_string() ? value.get<std::string>() : value.dump()));
  }
  return fmt::format("{}", fmt::join(words, " "));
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
