// history: who has changed the cluster's members and settings, and what has happened to its nodes,
// in one list.
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "server/insight/events.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// Of what was made of one kind, each with the kind's name first.
void AppendMade(const std::string& kind, const Json& answer, std::vector<Json>* all) {
  for (const Json& made : answer.at("made")) {
    Json named = {{"kind", kind}};
    named.update(made);
    all->push_back(std::move(named));
  }
}

std::string TextOf(const Json& change) {
  if (change.is_string()) return change.get<std::string>();
  const Json& value = change.at("value");
  return fmt::format("{} {}", change.at("name").get<std::string>(),
                     value.is_null() ? "dropped" : value.dump());
}

std::vector<std::string> RowOf(const Json& made) {
  std::vector<std::string> changes;
  for (const Json& change : made.at("changes")) changes.push_back(TextOf(change));
  const WallTime at(std::chrono::milliseconds(made.at("at_ms").get<int64_t>()));
  return {
      FormatWallTime(at),
      fmt::format("{} {}", made.at("kind").get<std::string>(), made.at("version").get<uint64_t>()),
      made.at("by").get<std::string>(), fmt::format("{}", fmt::join(changes, "; "))};
}

std::vector<std::string> RowOf(const insight::Event& event) {
  constexpr size_t kNamedMax = 4;
  return {FormatWallTime(event.at), event.kind,
          event.by.size() > kNamedMax ? fmt::format("{} members", event.by.size())
                                      : fmt::format("{}", fmt::join(event.by, ", ")),
          fmt::format("{} {}", event.node, event.text)};
}

ExitCode ShowAllHistory(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const client::Address node = AddressOfSelf(*status);
  const auto layouts = AskJson(global, node, "cluster.history", Json::object());
  if (!layouts) return output.Fail(layouts.error());
  const auto settings = AskJson(global, node, "settings.show", Json::object());
  if (!settings) return output.Fail(settings.error());
  const auto noted = AskJson(global, node, "cluster.events", Json::object());
  if (IsRefusal(noted)) return output.Fail(noted.error());
  if (!noted) output.Note("restarts and faults are not shown: " + noted.error().text);
  const Json events = noted ? noted->at("events") : Json::array();
  const auto silent =
      noted ? noted->at("silent").get<std::vector<std::string>>() : std::vector<std::string>();
  if (!silent.empty())
    output.Note(fmt::format("events that only {} recorded are not shown: no answer",
                            fmt::join(silent, ", ")));
  std::vector<Json> all;
  AppendMade("layout", *layouts, &all);
  AppendMade("settings", *settings, &all);
  std::ranges::stable_sort(all, {},
                           [](const Json& made) { return made.at("at_ms").get<int64_t>(); });
  if (output.json()) {
    output.Json({{"made", all}, {"events", events}});
    return ExitCode::kOk;
  }
  std::vector<std::vector<std::string>> rows = {{"at", "what", "by", "changes"}};
  for (const Json& made : all) rows.push_back(RowOf(made));
  for (const Json& each : events) {
    if (const auto event = insight::EventIn(each)) rows.push_back(RowOf(*event));
  }
  std::ranges::stable_sort(rows.begin() + 1, rows.end(), {},
                           [](const auto& row) { return row[0]; });
  if (rows.size() == 1) {
    output.Line("no history yet");
  } else {
    for (const std::string& line : FormatTable(rows)) output.Paragraph(line);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddHistoryCommand(Verb app) {
  app.Add("history", "Show the history of membership changes, settings, restarts and faults")
      .Does(ShowAllHistory);
}

}  // namespace eddy::tools
