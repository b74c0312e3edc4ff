#include "tools/ctl/data/lost_bucket_calls.h"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/rows/index_marks.h"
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

Result<bool> CheckForLostKeys(const GlobalOptions& global, const wire::NodeStatus& status,
                              const std::string& bucket) {
  const auto count = std::ranges::find(status.counters, "now_lost_buckets", &wire::Counter::name);
  if (count == status.counters.end() || count->value == 0) return false;
  // A user who may not see which buckets are lost is warned for all of them.
  if (const auto lost = AskLostBuckets(global); lost && !bucket.empty()) {
    if (!lost->Contains(bucket)) return false;
    if (lost->Of(bucket).refuses) {
      return Fail(Code::kConflict,
                  "this bucket has lost keys with all their replicas, and cannot be listed until "
                  "it is restored or an operator accepts the loss: 'eddyctl doctor' says how");
    }
  }
  global.output.Aside(
      "WARNING: the cluster has lost keys with all their replicas, and this result lacks them: "
      "'eddyctl doctor' says how to restore them.");
  return true;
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
  const auto is_reopened = [&](const std::string& bucket) {
    return before.Contains(bucket) && !lost->Contains(bucket);
  };
  if (Status marked = MarkIndexes(global, is_reopened, "it has lost data"); !marked) return marked;
  const auto version = ChangeSetting(global, name, seen, lost->ToJson());
  if (!version) return std::unexpected(version.error());
  return WaitForSettings(global, *version);
}

}  // namespace eddy::tools
