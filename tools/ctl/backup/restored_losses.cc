#include "tools/ctl/backup/restored_losses.h"

#include <algorithm>
#include <map>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "tools/backup/bucket_settings.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

RestoredLosses JudgeRestoredLosses(const RestoredScope& scope) {
  const insight::LostBuckets lost = LostBucketsIn(scope.cluster);
  const insight::LostBuckets lost_then = LostBucketsIn(scope.backup);
  const BucketSettings buckets(BucketPropertiesIn(scope.cluster));
  const BucketSettings buckets_then(BucketPropertiesIn(scope.backup));
  std::map<std::string, std::vector<std::string>> tables_left_out;  // by parent
  for (const auto& [name, table] : TablesIn(scope.cluster)) {
    if (std::ranges::count(scope.tables, name) > 0) continue;
    tables_left_out[std::string(ListedParent(table.parent))].push_back("table " + name);
  }
  const auto why_not = [&](const std::string& name) -> std::string {
    if (lost_then.Contains(name)) return "this backup was made after the loss";
    if (tables_left_out.contains(name)) {
      return "this restore does not cover " + Listed(tables_left_out.at(name));
    }
    const auto is_under_mark = [&](const auto& keys) {
      return keys.first == name || (name.empty() && !lost.losses.contains(keys.first));
    };
    if (std::ranges::any_of(scope.unfilled, is_under_mark)) {
      return "some keys may lack data of the backup";
    }
    if (name == kBuiltInParent) return "";
    if (scope.withholding != nullptr && scope.withholding->Withholds(name)) {
      return "the backup restricts the keys to other regions";
    }
    if (scope.is_one_table) return "this restore covers only one table";
    const bool is_newer = buckets.Linearizable(name) && !buckets_then.Linearizable(name);
    return is_newer ? "this backup is older than the bucket" : "";
  };

  RestoredLosses losses;
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const std::string& name : scope.bucket.empty() ? lost.Names() : std::vector{scope.bucket}) {
    if (!lost.Contains(name)) continue;
    const std::string reason = why_not(name);
    (reason.empty() ? losses.reopened : losses.still_lost).push_back(name);
    if (!reason.empty()) by_reason[reason].push_back(name);
  }
  for (const auto& [reason, names] : by_reason) {
    losses.reasons.push_back(fmt::format("Still lost: {}, because {}.",
                                         insight::SayBuckets(names, names.size()), reason));
  }
  return losses;
}

}  // namespace eddy::tools
