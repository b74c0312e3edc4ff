#include "tools/ctl/data/bucket_list_command.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/table.h"
#include "base/text/text.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/recovery_calls.h"
#include "tools/ctl/data/staleness_calls.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

using CountedSizes = std::map<std::string, insight::CountedSize>;

struct BucketsWithData {
  std::set<std::string> names;
  bool complete = true;  // false: there may be more
};

// Nodes keep no list of buckets, so this scans the beginning of each node's records. Keys are
// stored in hash order, so that is a fair sample which misses only relatively small buckets.
BucketsWithData FindBucketsWithData(const GlobalOptions& global) {
  constexpr uint64_t kRecordsPerNode = 20'000;
  constexpr int kPagesPerNode = 32;
  const auto status = AskStatus(global);
  if (!status) return {.names = {}, .complete = false};
  BucketsWithData found;
  for (const AskedMember& member : MembersOf(*status)) {
    Json arguments = Json::object();
    uint64_t records = 0;
    const auto read_page = [&](const Json& page, size_t) {
      for (const Json& bucket : page.at("buckets")) {
        const auto name =
            DecodeBase64(bucket.at("bucket_base64").get<std::string>(), Base64::kStandard);
        if (name) found.names.insert(*name);
      }
      for (const Json& held : page.value("tables", Json::array())) {
        if (held.at("items").get<uint64_t>() > 0)
          found.names.insert(held.at("parent").get<std::string>());
      }
      records += page.at("records").get<uint64_t>();
      return page.value("cursor", Json());
    };
    // A member that hangs must not hold up the list.
    GlobalOptions brief = global;
    brief.timeout = std::min(global.timeout, 2 * global.member_timeout);
    bool ended = false;
    for (int page = 0; !ended && page < kPagesPerNode && records < kRecordsPerNode; ++page) {
      const auto cursor =
          AskEach<Json>(brief, {member}, "buckets.page", arguments, read_page).front();
      if (!cursor) break;
      ended = cursor->is_null();
      arguments["cursor"] = *cursor;
    }
    found.complete = found.complete && ended;
  }
  return found;
}

Json JsonOf(const BucketsWithData& with_data) {
  Json buckets = Json::array();
  for (const std::string& name : with_data.names) SetBytes("name", name, &buckets.emplace_back());
  return {{"buckets", std::move(buckets)}, {"complete", with_data.complete}};
}

struct ListOptions {
  bool usage = false;
  bool staleness = false;
  bool placement = false;
  bool recovery = false;
};

// Of each bucket that clients use.
ExitCode ListStaleness(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  Json listed = Json::array();
  std::vector<std::vector<std::string>> rows = {{"bucket", "stale reads"}};
  const auto staleness = AskStaleness(global, *status);
  if (!staleness) return output.Fail(staleness.error());
  for (const auto& [name, bucket] : *staleness) {
    Json object = Json::object();
    SetBytes("name", name, &object);
    object["staleness"] = insight::ToJson(bucket);
    listed.push_back(std::move(object));
    const std::string said = insight::SayStaleness(bucket);
    rows.push_back({IsUtf8(name) ? name : Quoted(name),
                    said.empty() ? "too few recent reads and writes to estimate" : said});
  }
  if (output.json()) {
    output.Json({{"buckets", std::move(listed)}});
    return ExitCode::kOk;
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  output.Note(
      "When R + W is greater than N, a read sees every write that was acknowledged before it.");
  return ExitCode::kOk;
}

// Of the `listed` buckets, of tables, and of the default database if it has a log.
void PrintPlacements(const Output& output, const std::vector<insight::BucketVerdict>& verdicts,
                     const std::map<std::string, Json>& listed, const CountedSizes* sizes) {
  std::set<std::string> names;
  for (const auto& [name, properties] : listed) names.insert(name);
  for (const insight::BucketVerdict& verdict : verdicts) {
    for (const std::string& name : verdict.buckets.names) {
      if (name == kBuiltInParent || (name == "redis:0" && verdict.buckets.has_log))
        names.insert(name);
    }
  }
  std::vector<std::vector<std::string>> rows = {
      {"bucket", "consistency", "replicas", "leader", "survives", "if a region is lost"}};
  if (sizes != nullptr) rows[0].emplace_back("size");
  for (const std::string& name : names) {
    const insight::BucketVerdict* const verdict = insight::FindVerdict(verdicts, name);
    if (verdict == nullptr) continue;
    insight::BucketVerdict own = *verdict;
    if (sizes != nullptr)
      own.size = sizes->contains(name) ? sizes->at(name) : insight::CountedSize();
    const Json described = insight::ToJson(own);
    const Json& text = described.at("text");
    rows.push_back({IsUtf8(name) ? name : Quoted(name), text.value("consistency", ""),
                    text.value("replicas", ""), described.value("leader", "-"),
                    text.value("survives", ""), text.value("region_loss", "")});
    if (own.size) rows.back().push_back(text.value("size", ""));
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
}

// Listings leave out items, so the members count the buckets that have tables.
void AddUsageOfTables(const GlobalOptions& global, const Json& settings, UsageByBucket* usage) {
  const auto status = AskStatus(global);
  if (!status) return;
  const TablesByName defined = AskTables(global, *status).value_or(TablesByName());
  if (defined.empty()) return;
  auto counted = EstimateUsage(global, *status, BucketSettings(BucketsAfter(settings)));
  if (!counted) return;
  for (const auto& [name, table] : defined) {
    const std::string parent(ListedParent(table.parent));
    (*usage)[parent] = (*counted)[parent];
  }
}

CountedSizes SizesOfUsage(const UsageByBucket& usage) {
  CountedSizes sizes;
  for (const auto& [name, of] : usage) sizes[name] = {.keys = of.keys, .bytes = of.bytes};
  return sizes;
}

ExitCode ListBuckets(const GlobalOptions& global, const ListOptions& options) {
  if (options.recovery) return ListRecoveryWindows(global);
  if (options.staleness) return ListStaleness(global);
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  // By name, what is said of each.
  std::map<std::string, Json> buckets;
  Json defaults;
  defaults = FindSetting(*settings, kBucketDefaults).value;
  for (const auto& [name, value] : settings->at("values").items()) {
    if (!name.starts_with(SettingOf(""))) continue;
    buckets[name.substr(SettingOf("").size())] = value.at("value");
  }
  UsageByBucket usage;
  if (options.usage) {
    CatchInterrupt();
    auto counted = CountUsage(global);
    if (!counted) return output.Fail(counted.error(), ExitCode::kPartial);
    usage = *std::move(counted);
    AddUsageOfTables(global, *settings, &usage);
    for (const auto& [name, of] : usage) buckets.try_emplace(name, Json::object());
  }
  const BucketsWithData with_data = options.usage ? BucketsWithData() : FindBucketsWithData(global);
  // In JSON they have a field of their own, because programs take `buckets` for the configured
  // ones.
  if (!output.json()) {
    for (const std::string& name : with_data.names) buckets.try_emplace(name, Json::object());
  }
  Json listed = Json::array();
  std::vector<std::vector<std::string>> rows = {{"bucket"}};
  if (options.usage) rows[0].insert(rows[0].end(), {"keys", "bytes", "with siblings"});
  rows[0].emplace_back("properties");
  if (!options.usage) rows[0].emplace_back("has data");
  if (!options.usage && !defaults.empty()) rows.push_back({"(all others)", InWords(defaults), "-"});
  for (const auto& [name, properties] : buckets) {
    Json object = Json::object();
    SetBytes("name", name, &object);
    object["properties"] = properties;
    std::vector<std::string> row = {IsUtf8(name) ? name : Quoted(name)};
    if (options.usage) {
      const BucketUsage& of = usage[name];
      object["keys"] = of.keys;
      object["bytes"] = of.bytes;
      object["keys_with_siblings"] = of.siblings;
      row.insert(row.end(),
                 {FormatCount(of.keys), FormatBytes(of.bytes), FormatCount(of.siblings)});
    }
    row.push_back(InWords(properties));
    if (!options.usage) {
      row.emplace_back(with_data.names.contains(name) ? "yes" : with_data.complete ? "no" : "?");
    }
    listed.push_back(std::move(object));
    rows.push_back(std::move(row));
  }
  if (output.json()) {
    Json answer = {{"defaults", defaults}, {"buckets", std::move(listed)}};
    if (!options.usage) answer["with_data"] = JsonOf(with_data);
    std::vector<insight::BucketVerdict> verdicts = AskBucketVerdicts(global);
    if (options.usage) insight::SetSizes(SizesOfUsage(usage), &verdicts);
    answer["placement"] = insight::ToJson(verdicts);
    output.Json(answer);
    return ExitCode::kOk;
  }
  if (options.placement) {
    const auto sizes = options.usage ? SizesOfUsage(usage) : CountedSizes();
    PrintPlacements(output, AskBucketVerdicts(global), buckets, options.usage ? &sizes : nullptr);
    return ExitCode::kOk;
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  if (!with_data.complete) {
    output.Note(
        "Not every record was scanned, so buckets with data may be missing; 'eddyctl bucket list "
        "--usage' counts all keys.");
  }
  const auto is_database = [](const auto& bucket) { return bucket.first.starts_with("redis:"); };
  if (std::ranges::any_of(buckets, is_database)) {
    output.Note("Redis databases, such as redis:0, inherit properties from the bucket redis.");
  }
  output.Note(
      "Properties that are not listed have their defaults: see 'eddyctl config describe bucket'.");
  output.Note("'eddyctl bucket list --placement' shows the replicas, and what they survive.");
  return ExitCode::kOk;
}

}  // namespace

void AddBucketListCommand(Verb bucket) {
  const Verb list =
      bucket.Add("list", "List the buckets that hold data or have their own properties");
  const auto listed = std::make_shared<ListOptions>();
  const Option usage =
      list.Flag("--usage", &listed->usage,
                "Show the number of keys and bytes in each bucket; reads every record once");
  list.Flag("--staleness", &listed->staleness,
            "Estimate how many reads are stale when r is less than a quorum")
      .Excludes(usage);
  list.Flag("--placement", &listed->placement,
            "Show each bucket's replicas and leader, and the failures that it survives");
  list.Flag("--recovery", &listed->recovery,
            "Show how far back each bucket and table with point_in_time can be restored")
      .Excludes(usage);
  list.Does([listed](const GlobalOptions& global) { return ListBuckets(global, *listed); });
}

}  // namespace eddy::tools
