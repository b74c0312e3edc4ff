#include "tools/ctl/data/lost_bucket_calls.h"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/json_input.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

using insight::LostBuckets;

LostBuckets LostBucketsIn(const std::map<std::string, std::string>& settings) {
  const auto found = settings.find(std::string(LostBuckets::kSetting));
  if (found == settings.end()) return {};
  return LostBuckets::FromJson(ParseNodeAnswer(found->second)).value_or(LostBuckets());
}

Result<LostBuckets> AskLostBuckets(const GlobalOptions& global) {
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  const SettingSeen seen = FindSetting(*settings, std::string(LostBuckets::kSetting));
  return LostBuckets::FromJson(seen.value).value_or(LostBuckets());
}

void WarnOfLostData(const GlobalOptions& global, const wire::NodeStatus& status,
                    const std::string& bucket) {
  const auto count = std::ranges::find(status.counters, "now_lost_buckets", &wire::Counter::name);
  if (count == status.counters.end() || count->value == 0) return;
  // A user who may not see which buckets are lost is warned for all of them.
  const auto lost = AskLostBuckets(global);
  if (lost && !bucket.empty() && !lost->Contains(bucket)) return;
  global.output.Aside(
      "WARNING: the cluster has lost keys with all their replicas, and this result lacks them. "
      "Keep "
      "your earlier backups: 'eddyctl doctor' says how to restore the keys.");
}

Status ReopenBuckets(const GlobalOptions& global, const std::vector<std::string>& buckets) {
  if (buckets.empty()) return {};
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  const std::string name(LostBuckets::kSetting);
  const SettingSeen seen = FindSetting(*settings, name);
  auto lost = LostBuckets::FromJson(seen.value);
  if (!lost) return {};
  const LostBuckets before = *lost;
  for (const std::string& bucket : buckets) lost->Reopen(bucket);
  if (lost->losses == before.losses) return {};
  // First, so that an interrupted command leaves the loss marked.
  Status renewed = RenewIndexesOf(global, [&](const insight::Table& table) {
    const std::string_view parent = ListedParent(table.parent);
    return before.Contains(parent) && !before.Of(parent).is_whole() && !lost->Contains(parent);
  });
  if (!renewed) return renewed;
  const auto version = ChangeSetting(global, name, seen, lost->ToJson());
  if (!version) return std::unexpected(version.error());
  return WaitForSettings(global, *version);
}

std::vector<std::string> BucketsRestored(const LostBuckets& in_cluster,
                                         const LostBuckets& in_backup, const std::string& bucket) {
  std::vector<std::string> names = bucket.empty() ? in_cluster.Names() : std::vector{bucket};
  std::erase_if(names, [&](const std::string& name) {
    return !in_cluster.Contains(name) || in_backup.Contains(name);
  });
  return names;
}

}  // namespace eddy::tools
