// table list, show, set, get, query, reindex.
#include "tools/tables/table_commands.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/table.h"
#include "model/tables/item_key.h"
#include "model/tables/number.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "tools/ctl/backup/restore_records.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/session.h"
#include "tools/tables/json_parts.h"
#include "tools/tables/table_api.h"
#include "tools/tables/table_settings.h"
#include "tools/tables/table_stream.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct TableOptions {
  std::string table;
  std::vector<std::string> key;
  std::string index;
  std::string property;
  std::optional<std::string> partition;
  std::optional<std::string> from;
  std::optional<std::string> to;
  std::optional<std::string> prefix;
  uint64_t limit = UINT64_MAX;
  bool reverse = false;
  bool typed = false;
  bool all = false;
  bool wait = false;
  bool yes = false;
};

struct DescribedKey {
  std::string name;
  std::string type;  // S, N or B
};

// Of the table or of one of its indexes; the partition key comes first.
std::vector<DescribedKey> KeysOf(const Json& table, const Json& keyed) {
  std::vector<DescribedKey> keys;
  for (const Json& key : keyed.at("KeySchema")) {
    for (const Json& defined : table.at("AttributeDefinitions")) {
      if (defined.at("AttributeName") != key.at("AttributeName")) continue;
      keys.push_back({.name = defined.at("AttributeName").get<std::string>(),
                      .type = defined.at("AttributeType").get<std::string>()});
    }
  }
  return keys;
}

// The table itself if `index` is empty.
Result<Json> FindIndexOrTable(const Json& table, const std::string& index) {
  if (index.empty()) return table;
  for (const Json& each : IndexesOf(table)) {
    if (each.at("IndexName") == index) return each;
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("table {0} has no index {1}: 'eddyctl table show {0}' lists them",
                          table.value("TableName", ""), Quoted(index)));
}

std::string SayKeySchema(const std::vector<DescribedKey>& keys) {
  std::string text;
  for (const DescribedKey& key : keys) {
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", key.name, key.type);
  }
  return text;
}

Result<std::string> PayloadOf(const DescribedKey& key, const std::string& word) {
  if (key.type == "N") {
    auto number = tables::ParseNumber(word);
    if (number) return number;
  } else if (key.type == "B") {
    if (auto bytes = DecodeBase64(word, Base64::kStandard)) return *std::move(bytes);
  } else if (IsUtf8(word)) {
    return word;
  }
  const char* const binary_or_text = key.type == "B" ? "bytes in Base64" : "text in UTF-8";
  return Fail(Code::kInvalidArgument,
              fmt::format("the key attribute {} takes {}, not {}", key.name,
                          key.type == "N" ? "a number" : binary_or_text, Quoted(word)));
}

Status CheckKeyWords(const std::vector<DescribedKey>& keys, const std::vector<std::string>& words) {
  if (words.size() != keys.size()) {
    return Fail(Code::kInvalidArgument,
                "give one value for each key attribute of the table: " + SayKeySchema(keys));
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    if (auto payload = PayloadOf(keys[i], words[i]); !payload) {
      return std::unexpected(payload.error());
    }
  }
  return {};
}

std::string SayIndexState(const Json& index) {
  std::string state = LowerCase(index.value("IndexStatus", "active"));
  if (!index.contains("EddyBackfill")) return state;
  const Json& backfill = index.at("EddyBackfill");
  const auto waits_for = backfill.value("WaitsFor", std::vector<std::string>());
  if (!waits_for.empty()) return fmt::format("{}; backfill waits for {}", state, Listed(waits_for));
  return fmt::format("{}; backfill at {} %, {} items", state, backfill.value("Percent", 0),
                     FormatCount(backfill.value("Items", uint64_t{0})));
}

ExitCode ListTables(const GlobalOptions& global) {
  const Output& output = global.output;
  auto api = TableApi::Open(global);
  const auto names = api ? api->TableNames() : std::unexpected(api.error());
  if (!names) return output.Fail(names.error());
  Json described = Json::array();
  std::vector<std::vector<std::string>> rows = {{"table", "keys", "consistency", "indexes"}};
  for (const std::string& name : *names) {
    auto table = api->Describe(name);
    // It was deleted meanwhile, or is none of this user's.
    if (!table && (table.error().code == Code::kUnsupported || IsRefusal(table))) continue;
    if (!table) return output.Fail(table.error());
    std::vector<std::string> indexes;
    for (const Json& index : IndexesOf(*table)) {
      indexes.push_back(index.at("IndexName").get<std::string>() +
                        (index.contains("EddyBackfill") ? " (building)" : ""));
    }
    rows.push_back({name, SayKeySchema(KeysOf(*table, *table)), table->value("EddyConsistency", ""),
                    indexes.empty() ? "-" : fmt::to_string(fmt::join(indexes, ", "))});
    described.push_back(*std::move(table));
  }
  if (output.json()) {
    output.Json({{"tables", std::move(described)}});
  } else if (described.empty()) {
    output.Note("There are no tables. Create one with DynamoDB's CreateTable on the HTTP port.");
  } else {
    for (const std::string& line : FormatTable(rows)) output.Line(line);
  }
  return ExitCode::kOk;
}

// The description of the table's bucket. nullopt if the user may not see the settings.
std::optional<Json> AskTablePlacement(const GlobalOptions& global, const std::string& name) {
  const auto status = AskStatus(global);
  if (!status) return std::nullopt;
  const auto defined = AskTables(global, *status);
  if (!defined || !defined->contains(name)) return std::nullopt;
  const std::string bucket(ListedParent(defined->at(name).parent));
  const std::vector<insight::BucketVerdict> verdicts = AskTableVerdicts(global);
  const insight::BucketVerdict* const verdict = insight::FindVerdict(verdicts, bucket);
  if (verdict == nullptr) return std::nullopt;
  Json placement = insight::ToJson(*verdict);
  placement["bucket"] = bucket;
  return std::make_optional(std::move(placement));
}

// `answer` is that of DescribeContinuousBackups or UpdateContinuousBackups.
const Json& TableRecoveryIn(const Json& answer) {
  return answer.at("ContinuousBackupsDescription").at("PointInTimeRecoveryDescription");
}

std::string SayTableRecovery(const Json& recovery) {
  if (recovery.at("PointInTimeRecoveryStatus") != "ENABLED") return "off";
  if (!recovery.contains("EarliestRestorableDateTime")) return "on, but no time is covered now";
  const std::chrono::seconds since(recovery.at("EarliestRestorableDateTime").get<int64_t>());
  return fmt::format("since {}; {} of history, uncompressed", FormatWallTime(WallTime(since)),
                     FormatBytes(recovery.value("EddyHistoryBytes", uint64_t{0})));
}

ExitCode SetTableProperty(const GlobalOptions& global, const TableOptions& options) {
  const Output& output = global.output;
  auto api = TableApi::Open(global);
  const auto table = api ? api->Describe(options.table) : std::unexpected(api.error());
  if (!table) return output.Fail(table.error());
  if (constexpr std::string_view kStream = "stream="; options.property.starts_with(kStream)) {
    return SetTableStream(global, &*api, *table, options.property.substr(kStream.size()));
  }
  const bool enables = options.property.ends_with("=true");
  Json request = {{"TableName", options.table}};
  std::vector<std::string> losses;
  if (!enables && !options.yes) {
    const auto before = api->Call("DescribeContinuousBackups", request);
    if (!before || TableRecoveryIn(*before).at("PointInTimeRecoveryStatus") == "ENABLED") {
      losses.emplace_back(
          "After the next write, new backups cannot restore this table to an earlier time.");
    }
  }
  if (const auto ended = ConfirmLosses(output, options.yes, losses, "keep the history"))
    return *ended;
  request["PointInTimeRecoverySpecification"]["PointInTimeRecoveryEnabled"] = enables;
  const auto answer = api->Call("UpdateContinuousBackups", request);
  if (!answer) return output.Fail(answer.error());
  if (output.json()) {
    output.Json(TableRecoveryIn(*answer));
  } else {
    output.Line(fmt::format("Table {} has {}.", options.table, options.property));
  }
  return ExitCode::kOk;
}

ExitCode ShowTable(const GlobalOptions& global, const TableOptions& options) {
  const Output& output = global.output;
  auto api = TableApi::Open(global);
  auto table = api ? api->Describe(options.table) : std::unexpected(api.error());
  if (!table) return output.Fail(table.error());
  AddStreamFigures(global, &*table);
  const std::optional<Json> placement = AskTablePlacement(global, options.table);
  const auto recovery = api->Call("DescribeContinuousBackups", {{"TableName", options.table}});
  if (output.json()) {
    Json shown = *table;
    if (placement) shown["EddyPlacement"] = *placement;
    if (recovery) shown["EddyRecovery"] = TableRecoveryIn(*recovery);
    output.Json(shown);
    return ExitCode::kOk;
  }
  output.Line("table        " + options.table);
  if (const std::string state = table->value("TableStatus", "ACTIVE"); state != "ACTIVE")
    output.Line("state        " + LowerCase(state));
  if (const auto status = AskStatus(global)) {
    for (const insight::RestoreView& restore : AskRestores(global, *status)) {
      if (std::ranges::count(restore.tables, options.table) == 0) continue;
      output.Paragraph("restore      " + restore.Say());
      PrintRestoreCommands(output, restore);
    }
  }
  output.Line("keys         " + SayKeySchema(KeysOf(*table, *table)));
  output.Line("consistency  " + table->value("EddyConsistency", ""));
  if (placement) {
    const Json& text = placement->at("text");
    output.Line("bucket       " + placement->value("bucket", ""));
    output.Line("replicas     " + text.value("replicas", ""));
    output.Line("survives     " + text.value("survives", ""));
    output.Line("region loss  " + text.value("region_loss", ""));
  }
  if (recovery) output.Line("recovery     " + SayTableRecovery(TableRecoveryIn(*recovery)));
  output.Line("stream       " + SayTableStream(*table));
  output.Line(fmt::format("items        about {}, {}",
                          FormatCount(table->value("ItemCount", uint64_t{0})),
                          FormatBytes(table->value("TableSizeBytes", uint64_t{0}))));
  std::vector<std::vector<std::string>> rows = {{"index", "kind", "keys", "projection", "state"}};
  const size_t globals = table->value("GlobalSecondaryIndexes", Json::array()).size();
  for (const Json& index : IndexesOf(*table)) {
    rows.push_back(
        {index.at("IndexName").get<std::string>(), rows.size() <= globals ? "global" : "local",
         SayKeySchema(KeysOf(*table, index)),
         LowerCase(index.at("Projection").value("ProjectionType", "")), SayIndexState(index)});
  }
  if (rows.size() == 1) return ExitCode::kOk;
  output.Line("");
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  return ExitCode::kOk;
}

ExitCode PrintItem(const GlobalOptions& global, const TableOptions& options) {
  const Output& output = global.output;
  const auto item = GetTableItem(global, options.table, options.key);
  if (!item) return output.Fail(item.error());
  if (item->empty()) {
    return output.Fail(ExitCode::kNotFound, "not_found",
                       fmt::format("table {} has no item with this key", options.table));
  }
  output.Line(options.typed ? *item : PlainItem(*item));
  return ExitCode::kOk;
}

Status AddKeyCondition(const TableOptions& options, const std::vector<DescribedKey>& keys,
                       Json* request) {
  std::string condition = "#p = :p";
  if (options.prefix) {
    condition += " AND begins_with(#s, :prefix)";
  } else if (options.from && options.to) {
    condition += " AND #s BETWEEN :from AND :to";
  } else if (options.from || options.to) {
    condition += options.from ? " AND #s >= :from" : " AND #s <= :to";
  }
  Json names = {{"#p", keys.front().name}};
  if (condition.contains("#s")) {
    if (keys.size() == 1) {
      return Fail(Code::kInvalidArgument,
                  "--from, --to and --prefix need a sort key, and the key "
                  "here is only " +
                      SayKeySchema(keys));
    }
    names["#s"] = keys.back().name;
  }
  for (const auto& [name, word] : {std::pair(":p", options.partition),
                                   {":prefix", options.prefix},
                                   {":from", options.from},
                                   {":to", options.to}}) {
    if (!word) continue;
    const DescribedKey& key = std::string_view(name) == ":p" ? keys.front() : keys.back();
    if (Status fits = CheckKeyWords({key}, {*word}); !fits) return fits;
    (*request)["ExpressionAttributeValues"][name][key.type] = *word;
  }
  (*request)["KeyConditionExpression"] = condition;
  (*request)["ExpressionAttributeNames"] = std::move(names);
  (*request)["ScanIndexForward"] = !options.reverse;
  return {};
}

ExitCode QueryTable(const GlobalOptions& global, const TableOptions& options) {
  constexpr uint64_t kPageItemsMax = 10'000;
  const Output& output = global.output;
  auto api = TableApi::Open(global);
  const auto table = api ? api->Describe(options.table) : std::unexpected(api.error());
  if (!table) return output.Fail(table.error());
  Json request = {{"TableName", options.table}, {"Limit", std::min(options.limit, kPageItemsMax)}};
  const auto keyed = FindIndexOrTable(*table, options.index);
  if (!keyed) return output.Fail(keyed.error());
  if (!options.index.empty()) request["IndexName"] = options.index;
  const std::vector<DescribedKey> keys = KeysOf(*table, *keyed);
  Status done = options.partition ? AddKeyCondition(options, keys, &request) : Status();
  uint64_t left = options.limit;
  const auto print = [&](std::string_view item) {
    output.Line(options.typed ? std::string(item) : PlainItem(item));
    return --left > 0 && std::ferror(stdout) == 0;
  };
  if (done) done = api->ForEachItem(options.partition ? "Query" : "Scan", request, print);
  return done ? ExitCode::kOk : output.Fail(done.error());
}

ExitCode ReindexTables(const GlobalOptions& global, const TableOptions& options) {
  const Output& output = global.output;
  if (options.all != options.table.empty()) {
    return output.Fail({Code::kInvalidArgument, "name one table, or pass --all"});
  }
  auto api = TableApi::Open(global);
  if (!api) return output.Fail(api.error());
  const auto names = options.all ? api->TableNames() : std::vector{options.table};
  if (!names) return output.Fail(names.error());
  std::vector<std::string> begun;
  for (const std::string& name : *names) {
    const auto table = api->Describe(name);
    const auto keyed = table ? FindIndexOrTable(*table, options.index) : table;
    if (!keyed) return output.Fail(keyed.error());
    if (IndexesOf(*table).empty()) continue;
    Json request = {{"TableName", name}};
    if (!options.index.empty()) request["IndexName"] = options.index;
    const auto started = api->Call("EddyRebuildIndex", request);
    if (!started) return output.Fail(started.error());
    begun.push_back(name);
  }
  if (Status ended = options.wait ? WaitForIndexes(global, begun) : Status(); !ended) {
    return output.Fail(ended.error());
  }
  if (output.json()) {
    output.Json({{"tables", begun}, {"complete", options.wait || begun.empty()}});
  } else if (begun.empty()) {
    output.Line("There is no index to rebuild.");
  } else if (options.wait) {
    output.Line(fmt::format("Reindexed {}.", Listed(begun)));
  } else {
    output.Advice(fmt::format("Reindexing {}: 'eddyctl tasks' shows the progress.", Listed(begun)));
  }
  return ExitCode::kOk;
}

void AddQueryOptions(Verb query, TableOptions* options) {
  const Option partition =
      query.Take("PARTITION", &options->partition, "The partition key; without it, all items");
  query.Take("--index", &options->index, "Read this index instead of the table").Value("NAME");
  const Option from =
      query.Take("--from", &options->from, "The least sort key").Value("KEY").Needs(partition);
  const Option to =
      query.Take("--to", &options->to, "The greatest sort key").Value("KEY").Needs(partition);
  query.Take("--prefix", &options->prefix, "Only sort keys that begin with this")
      .Value("KEY")
      .Needs(partition)
      .Excludes(from)
      .Excludes(to);
  query.Flag("--reverse", &options->reverse, "In descending order").Needs(partition);
  query.Take("--limit", &options->limit, "At most this many items")
      .Within(1, INT64_MAX)
      .Value("COUNT");
}

}  // namespace

Result<std::string> GetTableItem(const GlobalOptions& global, const std::string& table,
                                 const std::vector<std::string>& key) {
  auto api = TableApi::Open(global);
  const auto described = api ? api->Describe(table) : std::unexpected(api.error());
  if (!described) return std::unexpected(described.error());
  const std::vector<DescribedKey> keys = KeysOf(*described, *described);
  if (Status fits = CheckKeyWords(keys, key); !fits) return std::unexpected(fits.error());
  Json request = {{"TableName", table}, {"ConsistentRead", true}};
  for (size_t i = 0; i < keys.size(); ++i) request["Key"][keys[i].name][keys[i].type] = key[i];
  api->Send("GetItem", request.dump());
  const auto answer = api->Take();
  if (!answer) return answer;
  return std::string(JsonMember(*answer, "Item"));
}

Option AddItemOptions(Verb verb, Option bucket, ItemOptions* item) {
  const Option table =
      verb.Take("--table", &item->table, "KEY is the partition key of an item of this table")
          .Value("NAME")
          .Excludes(bucket);
  verb.Take("--sort", &item->sort, "The sort key of a row, or with --table of the item")
      .Value("KEY");
  return table;
}

Result<std::string> ResolveKey(const GlobalOptions& global, ItemOptions* item, std::string* bucket,
                               std::string* key) {
  const std::string& table = item->table;
  // ACL rules and change feeds name tables like that, but it may also be an ordinary bucket.
  if (constexpr std::string_view kPrefix = "table:"; bucket->starts_with(kPrefix)) {
    global.output.Aside(
        fmt::format("--bucket does not look into tables: for an item, use --table {}.",
                    ShellQuoted(bucket->substr(kPrefix.size()))));
  }
  if (table.empty()) {
    auto name = NameOfRow(*key, item->sort);
    if (!name) return std::unexpected(name.error());
    *key = *std::move(name);
    return fmt::format("{} in bucket {}", DescribeKey(*key), Quoted(*bucket));
  }
  item->key = {*key};
  if (item->sort) item->key.push_back(*item->sort);
  const auto status = AskStatus(global);
  const auto defined = status ? AskTables(global, *status) : std::unexpected(status.error());
  if (!defined) return std::unexpected(defined.error());
  if (!defined->contains(table)) {
    return Fail(Code::kInvalidArgument,
                "there is no such table: 'eddyctl table list' shows the tables");
  }
  const tables::KeySchema& schema = defined->at(table).keys;
  std::vector<tables::KeyAttribute> attributes = {schema.partition};
  if (schema.sort) attributes.push_back(*schema.sort);
  std::vector<DescribedKey> keys;
  keys.reserve(attributes.size());
  for (const auto& [name, type] : attributes) keys.push_back({name, std::string(NameOf(type))});
  if (Status fits = CheckKeyWords(keys, item->key); !fits) return std::unexpected(fits.error());
  std::vector<std::string> values(keys.size());
  std::vector<std::pair<std::string_view, tables::Value>> named;
  for (size_t i = 0; i < keys.size(); ++i) {
    values[i] = tables::MakeValue(attributes[i].type, *PayloadOf(keys[i], item->key[i]));
    named.emplace_back(keys[i].name, tables::Value(values[i]));
  }
  auto stored = tables::KeyOf(schema, tables::Value(tables::MakeMap(std::move(named))));
  if (!stored) return Fail(Code::kInvalidArgument, "a key attribute is empty or too long");
  *bucket = defined->at(table).Bucket();
  *key = *std::move(stored);
  return fmt::format("{}{} in table {}", Quoted(item->key.front()),
                     item->sort ? ", " + Quoted(*item->sort) : "", table);
}

void AddTableCommands(Verb app) {
  const Verb table =
      app.Add("table", "List, read, follow, reindex, export and import DynamoDB tables");
  table.RequirePart();
  table.Add("list", "List the tables with their keys and indexes").Does(ListTables);
  const auto options = std::make_shared<TableOptions>();
  const auto add = [&](const std::string& name, const std::string& about, auto run) {
    const Verb verb = table.Add(name, about);
    Option word = verb.Take("TABLE", &options->table, "The table");
    if (name != "reindex") word.Required();
    verb.Does([options, run](const GlobalOptions& global) { return run(global, *options); });
    return verb;
  };
  add("show", "Show a table's keys, indexes and stream, and the progress of backfills", ShowTable);
  const Verb set =
      add("set", "Turn a table's point-in-time recovery or its stream on or off", SetTableProperty);
  set.Take("PROPERTY", &options->property,
           "point_in_time=true or false; stream=off, or what its records hold: keys_only, "
           "new_image, old_image or new_and_old_images (also: on)")
      .Required()
      .OneOf({"point_in_time=true", "point_in_time=false", "stream=off", "stream=on",
              "stream=keys_only", "stream=new_image", "stream=old_image",
              "stream=new_and_old_images"});
  set.Flag("--yes", &options->yes, "Do not ask before the table's history ends");
  const Verb get = add("get", "Print one item as JSON", PrintItem);
  get.Take("KEY", &options->key, "The partition key, and the sort key; binary keys in Base64")
      .Required();
  const Verb query =
      add("query", "Print items as JSON, one per line, in the order of the sort key", QueryTable);
  AddQueryOptions(query, options.get());
  for (const Verb verb : {get, query}) {
    verb.Flag("--typed", &options->typed, R"(Print DynamoDB's JSON, such as {"id":{"N":"7"}})");
  }
  const Verb reindex =
      add("reindex", "Rebuild a table's indexes, which stay readable meanwhile", ReindexTables);
  const Option all = reindex.Flag("--all", &options->all, "All tables");
  reindex.Take("--index", &options->index, "Only this index").Value("NAME").Excludes(all);
  reindex.Flag("--wait", &options->wait, "Wait until the indexes are rebuilt");
  AddTableTailCommand(table);
  AddTableExportCommand(table);
  AddTableImportCommand(table);
}

}  // namespace eddy::tools
