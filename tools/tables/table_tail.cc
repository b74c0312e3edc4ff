// table tail: the records of a table's stream, as they arrive.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/interrupt.h"
#include "tools/json_input.h"
#include "tools/tables/json_parts.h"
#include "tools/tables/table_api.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct TableTailOptions {
  std::string table;
  bool all = false;
  bool typed = false;
  uint64_t limit = UINT64_MAX;
};

// One for each shard.
Result<std::vector<std::string>> OpenShards(TableApi* api, const std::string& arn, bool all) {
  std::vector<std::string> iterators;
  for (Json request = {{"StreamArn", arn}};;) {
    const auto answer = api->Call("DescribeStream", request);
    if (!answer) return std::unexpected(answer.error());
    const Json& stream = answer->at("StreamDescription");
    for (const Json& shard : stream.at("Shards")) {
      const auto opened =
          api->Call("GetShardIterator", {{"StreamArn", arn},
                                         {"ShardId", shard.at("ShardId")},
                                         {"ShardIteratorType", all ? "TRIM_HORIZON" : "LATEST"}});
      if (!opened) return std::unexpected(opened.error());
      iterators.push_back(opened->at("ShardIterator").dump());
    }
    if (!stream.contains("LastEvaluatedShardId")) return iterators;
    request["ExclusiveStartShardId"] = stream.at("LastEvaluatedShardId");
  }
}

std::string PlainRecord(std::string_view record) {
  const std::string_view change = JsonMember(record, "dynamodb");
  const std::chrono::seconds time(
      ParseNodeAnswer(fmt::format("[{}]", JsonMember(change, "ApproximateCreationDateTime")))
          .at(0)
          .get<int64_t>());
  std::string line = fmt::format(R"({{"time":"{}","event":{})", FormatWallTime(WallTime(time)),
                                 JsonMember(record, "eventName"));
  if (!JsonMember(record, "userIdentity").empty()) line += R"(,"expired":true)";
  for (const auto& [name, member] :
       {std::pair("key", "Keys"), {"old", "OldImage"}, {"new", "NewImage"}}) {
    const std::string_view item = JsonMember(change, member);
    if (!item.empty()) line += fmt::format(R"(,"{}":{})", name, PlainItem(item));
  }
  return line + "}";
}

// `iterators`: as JSON strings.
ExitCode PrintRecords(const Output& output, const TableTailOptions& options, TableApi* api,
                      std::vector<std::string> iterators) {
  constexpr std::chrono::milliseconds kIdlePause{200};
  uint64_t left = options.limit;
  while (!iterators.empty()) {
    const uint64_t left_before = left;
    for (std::string& iterator : iterators) {
      api->Send("GetRecords", fmt::format(R"({{"ShardIterator":{}}})", iterator));
      const auto page = api->Take();
      if (Interrupted()) return ExitCode::kInterrupted;
      if (!page) return output.Fail(page.error());
      const std::string_view records = JsonMember(*page, "Records");
      if (records.empty()) return output.Fail(kUnreadable);
      for (const JsonPart& record : JsonPartsOf(records)) {
        output.Line(options.typed ? std::string(record.value) : PlainRecord(record.value));
        if (--left == 0) return ExitCode::kOk;
      }
      if (std::fflush(stdout) != 0) return ExitCode::kOk;  // Output::Finish reports it
      iterator = JsonMember(*page, "NextShardIterator");
    }
    std::erase(iterators, "");
    if (left == left_before && !iterators.empty()) std::this_thread::sleep_for(kIdlePause);
  }
  output.Note(fmt::format("The stream of table {} has ended.", options.table));
  return ExitCode::kOk;
}

ExitCode TailTable(const GlobalOptions& global, const TableTailOptions& options) {
  const Output& output = global.output;
  auto api = TableApi::Open(global);
  const auto table = api ? api->Describe(options.table) : std::unexpected(api.error());
  if (!table) return output.Fail(table.error());
  if (!table->contains("LatestStreamArn")) {
    return output.Fail({Code::kInvalidArgument,
                        fmt::format("table {0} has no stream. To enable one: 'eddyctl table set "
                                    "{0} stream=new_and_old_images'",
                                    options.table)});
  }
  auto iterators = OpenShards(&*api, table->at("LatestStreamArn").get<std::string>(), options.all);
  if (!iterators) return output.Fail(iterators.error());
  CatchInterrupt();
  output.Note(fmt::format("Following the stream of table {}; Ctrl-C stops.", options.table));
  return PrintRecords(output, options, &*api, *std::move(iterators));
}

}  // namespace

void AddTableTailCommand(Verb table) {
  const Verb verb = table.Add(
      "tail", "Print the changes in a table's stream as JSON, one per line, until Ctrl-C");
  const auto options = std::make_shared<TableTailOptions>();
  verb.Take("TABLE", &options->table, "The table").Required();
  verb.Flag("--all", &options->all, "Begin with the oldest record instead of the next change");
  verb.Take("--limit", &options->limit, "Stop after this many records")
      .Within(1, INT64_MAX)
      .Value("COUNT");
  verb.Flag("--typed", &options->typed, "Print the records as GetRecords returns them");
  verb.Does([options](const GlobalOptions& global) { return TailTable(global, *options); });
}

}  // namespace eddy::tools
