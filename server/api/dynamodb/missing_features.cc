#include "server/api/dynamodb/missing_features.h"

#include <algorithm>
#include <array>

#include <fmt/core.h>

#include "base/text/text.h"
#include "server/api/dynamodb/requests/table_options.h"

namespace eddy::dynamodb {

namespace {

struct MissingFeature {
  std::string_view word;  // in the names of its operations
  std::string_view name;
  std::string_view advice;
};

// The first match counts.
constexpr auto kMissingFeatures = std::to_array<MissingFeature>({
    {"CreateBackup", "backups through this API", "use 'eddyctl backup create DIR'"},
    {"DescribeBackup", "backups through this API", "use 'eddyctl backup list DIR'"},
    {"DeleteBackup", "backups through this API", "use 'eddyctl backup prune DIR --keep COUNT'"},
    {"FromBackup", "restores through this API",
     "use 'eddyctl backup restore DIR --table SOURCE --as TARGET'"},
    {"Export", "exports through this API", "use 'eddyctl table export TABLE DIR'"},
    {"Import", "imports through this API", "use 'eddyctl table import TABLE DIR'"},
    {"GlobalTable", "replicas of single tables", kInsteadOfReplicas},
    {"AutoScaling", "auto scaling", "it never throttles a table for its capacity"},
    {"Kinesis", "streaming to Kinesis", "read the table's stream"},
    {"ContributorInsights", "Contributor Insights", "use the metrics at /metrics"},
    {"ResourcePolicy", "resource policies", "use ACL rules"},
});

}  // namespace

server::Task<Answer> ListBackups(Call /*call*/, Json /*request*/) {
  co_return R"({"BackupSummaries":[]})";
}

server::Task<Answer> ListContributorInsights(Call /*call*/, Json /*request*/) {
  co_return R"({"ContributorInsightsSummaries":[]})";
}

server::Task<Answer> ListExports(Call /*call*/, Json /*request*/) {
  co_return R"({"ExportSummaries":[]})";
}

server::Task<Answer> ListGlobalTables(Call /*call*/, Json /*request*/) {
  co_return R"({"GlobalTables":[]})";
}

server::Task<Answer> ListImports(Call /*call*/, Json /*request*/) {
  co_return R"({"ImportSummaryList":[]})";
}

std::string SayOperationIsLeftOut(std::string_view target) {
  const auto* const feature = std::ranges::find_if(
      kMissingFeatures, [&](const MissingFeature& each) { return target.contains(each.word); });
  std::string text = fmt::format("Eddy does not support the operation {}: ", Quoted(target));
  if (feature != kMissingFeatures.end() && target.starts_with("DynamoDB_20120810.")) {
    text += fmt::format("it lacks {}; {}; ", feature->name, feature->advice);
  }
  return text + "docs/develop/tables.md lists what it supports";
}

}  // namespace eddy::dynamodb
