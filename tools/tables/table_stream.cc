#include "tools/tables/table_stream.h"

#include <cctype>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "server/insight/stream_health.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// As `table set` takes it.
std::string StreamPropertyOf(const Json& table) {
  return LowerCase(
      table.value("StreamSpecification", Json::object()).value("StreamViewType", "off"));
}

std::string SayStreamStatus(const Json& stream) {
  std::string status = LowerCase(stream.value("Status", ""));
  if (!stream.contains("EddyBackfill")) return status;
  const Json& progress = stream.at("EddyBackfill");
  const auto waits_for = progress.value("WaitsFor", std::vector<std::string>());
  return waits_for.empty() ? fmt::format("{} ({} %)", status, progress.value("Percent", 0))
                           : fmt::format("{} (waits for {})", status, Listed(waits_for));
}

// Returns the last description.
Result<Json> WaitForStream(const GlobalOptions& global, TableApi* api, const std::string& name) {
  constexpr uint64_t kWhole = 100;
  Json table;
  Json last_seen;
  auto last_progress = std::chrono::steady_clock::now();
  const auto waited = WaitFor(global.output, "percent", [&]() -> Result<HowFar> {
    auto described = api->Describe(name);
    if (!described) return std::unexpected(described.error());
    table = *std::move(described);
    const Json stream = table.value("EddyStream", Json::object());
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(last_seen, stream) != stream) last_progress = now;
    const std::string status = stream.value("Status", "");
    const bool has_ended = status != "ENABLING" && status != "DISABLING";
    if (!has_ended && now - last_progress > 3 * global.timeout) {
      return Fail(Code::kUnavailable,
                  fmt::format("the stream is still {}. The nodes continue by themselves: 'eddyctl "
                              "table show {}' shows the state",
                              SayStreamStatus(stream), name));
    }
    const uint64_t percent = stream.value("EddyBackfill", Json::object()).value("Percent", 0U);
    return HowFar{.done = percent, .total = kWhole, .ended = has_ended};
  });
  if (!waited) return std::unexpected(waited.error());
  if (!waited->interrupted) return table;
  return Fail(Code::kUnavailable,
              fmt::format("the nodes continue: 'eddyctl table show {}' shows the state", name));
}

}  // namespace

void AddStreamFigures(const GlobalOptions& global, Json* table) {
  if (!table->contains("EddyStream")) return;
  const auto status = AskStatus(global);
  if (!status) return;
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : MembersByName(*status)) {
    if (member.reachable || member.id == status->node) addresses.push_back(AddressOf(member));
  }
  insight::StreamsHealth streams;
  insight::StreamsHealth ended;
  for (const auto& answer : AskEachJson(global, addresses, "process.show", Json::object())) {
    if (!answer) continue;
    insight::AddStreamsOfProcess(*answer, &streams);
    if (!answer->contains("ended_streams")) continue;
    Json part = Json::object();
    part["streams"] = answer->at("ended_streams");
    insight::AddStreamsOfProcess(part, &ended);
  }
  const auto found = streams.find(table->value("TableName", ""));
  if (found == streams.end()) return;
  // The table's earlier streams keep their records until those expire.
  if (table->contains("StreamSpecification")) {
    found->second.records -= ended[found->first].records;
    found->second.bytes -= ended[found->first].bytes;
  }
  Json& stream = table->at("EddyStream");
  stream["DelayMs"] = found->second.delay_ms;
  stream["Records"] = found->second.records;
  stream["SizeBytes"] = found->second.bytes;
}

std::string SayTableStream(const Json& table) {
  if (!table.contains("EddyStream")) return "off";
  const Json& stream = table.at("EddyStream");
  std::string text = SayStreamStatus(stream);
  if (table.contains("StreamSpecification")) text += ", " + StreamPropertyOf(table);
  const int shards = stream.value("Shards", 0);
  text += fmt::format(", {} shard{}", shards, shards == 1 ? "" : "s");
  if (!stream.contains("DelayMs")) return text;
  return text + "; " +
         insight::SayStream({.delay_ms = stream.at("DelayMs").get<uint64_t>(),
                             .records = stream.at("Records").get<uint64_t>(),
                             .bytes = stream.at("SizeBytes").get<uint64_t>()});
}

ExitCode SetTableStream(const GlobalOptions& global, TableApi* api, const Json& table,
                        std::string wanted) {
  const Output& output = global.output;
  const std::string name = table.value("TableName", "");
  const std::string present = StreamPropertyOf(table);
  if (wanted == "on") wanted = present == "off" ? "new_and_old_images" : present;
  if (present != wanted && present != "off" && wanted != "off") {
    return output.Fail({Code::kConflict,
                        fmt::format("table {0} has stream={1}, and a stream cannot change. To end "
                                    "it first: 'eddyctl table set {0} stream=off'",
                                    name, present)});
  }
  if (present != wanted) {
    Json specification = {{"StreamEnabled", wanted != "off"}};
    std::string view = wanted;
    for (char& c : view) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    if (wanted != "off") specification["StreamViewType"] = view;
    const auto changed =
        api->Call("UpdateTable", {{"TableName", name}, {"StreamSpecification", specification}});
    if (!changed) return output.Fail(changed.error());
  }
  const auto described = WaitForStream(global, api, name);
  if (!described) return output.Fail(described.error());
  if (output.json()) {
    output.Json(*described);
  } else {
    output.Line(fmt::format("Table {} has stream={}.", name, StreamPropertyOf(*described)));
  }
  return ExitCode::kOk;
}

}  // namespace eddy::tools
