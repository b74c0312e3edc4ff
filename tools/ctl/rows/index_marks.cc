#include "tools/ctl/rows/index_marks.h"

#include <string_view>
#include <vector>

#include "tools/ctl/cluster/settings_calls.h"

namespace eddy::tools {

namespace {

Status AddIndexMarks(const GlobalOptions& global, const nlohmann::ordered_json& settings,
                     const std::vector<std::string>& buckets, const std::string& why) {
  if (buckets.empty()) return {};
  const SettingSeen seen = FindSetting(settings, kIndexRepairsSetting);
  nlohmann::ordered_json marks = seen.value;
  for (const std::string& bucket : buckets) marks[bucket] = why;
  const auto version = ChangeSetting(global, kIndexRepairsSetting, seen, marks);
  return version ? Status() : std::unexpected(version.error());
}

}  // namespace

std::map<std::string, insight::BucketIndexes> IndexesByBucket(
    const nlohmann::ordered_json& settings) {
  constexpr std::string_view kPrefix = "bucket/";
  std::map<std::string, insight::BucketIndexes> indexed;
  const auto values = settings.value("values", nlohmann::ordered_json::object());
  for (const auto& [name, setting] : values.items()) {
    if (!name.starts_with(kPrefix)) continue;
    const auto indexes = insight::ParseIndexes(setting.at("value").value("indexes", ""));
    if (indexes && !indexes->empty()) indexed[name.substr(kPrefix.size())] = *indexes;
  }
  return indexed;
}

Status MarkIndexes(const GlobalOptions& global,
                   const std::function<bool(const std::string& bucket)>& is_concerned,
                   const std::string& why) {
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  std::vector<std::string> buckets;
  for (const auto& [bucket, indexes] : IndexesByBucket(*settings)) {
    if (is_concerned(bucket)) buckets.push_back(bucket);
  }
  return AddIndexMarks(global, *settings, buckets, why);
}

Status MarkIndexesOf(const GlobalOptions& global, const std::string& bucket,
                     const std::string& why) {
  const auto settings = AskSettings(global);
  return settings ? AddIndexMarks(global, *settings, {bucket}, why)
                  : std::unexpected(settings.error());
}

}  // namespace eddy::tools
