// tasks list, wait, cancel: what the members do that takes long, whoever began it.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/table.h"
#include "server/insight/tasks.h"
#include "tools/ctl/backup/restore_records.h"
#include "tools/ctl/command.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// What all members say.
struct TasksSeen {
  std::vector<insight::LongTask> tasks;
  std::vector<std::pair<std::string, std::string>> silent;  // who did not answer, and why
};

Result<TasksSeen> Look(const GlobalOptions& global, const wire::NodeStatus& status) {
  const std::vector<AskedMember> members = MembersOf(status);
  const auto said = AskEach<std::vector<insight::LongTask>>(
      global, members, "tasks.show", Json::object(),
      [&](const Json& json, size_t i) { return insight::ReadTasks(members[i].name, json); });
  if (const auto refusal = RefusalAmong(said)) return std::unexpected(*refusal);
  TasksSeen seen;
  for (size_t i = 0; i < members.size(); ++i) {
    if (said[i]) {
      seen.tasks.insert(seen.tasks.end(), said[i]->begin(), said[i]->end());
    } else {
      seen.silent.emplace_back(members[i].name, said[i].error().text);
    }
  }
  for (insight::LongTask& task : AskBackfills(global, status))
    seen.tasks.push_back(std::move(task));
  for (const insight::RestoreView& restore : AskRestores(global, status)) {
    seen.tasks.push_back({.kind = "restore",
                          .done = restore.keys,
                          .unit = "keys",
                          .percent = restore.percent,
                          .restore = restore});
  }
  return seen;
}

std::vector<std::string> NamesOf(const std::vector<AskedMember>& members) {
  std::vector<std::string> names;
  for (const AskedMember& member : members) names.push_back(member.name);
  return names;
}

Result<std::vector<insight::TaskName>> ParseNames(const std::vector<std::string>& words,
                                                  const std::vector<AskedMember>& members) {
  std::vector<insight::TaskName> names;
  for (const std::string& word : words) {
    auto name = insight::ParseTaskName(word, NamesOf(members));
    if (!name) return std::unexpected(name.error());
    names.push_back(*std::move(name));
  }
  return names;
}

std::string StateOf(const insight::LongTask& task) {
  if (task.kind == "hints") {
    return task.waits ? fmt::format("waiting for {}", task.for_node)
                      : fmt::format("being delivered to {}", task.for_node);
  }
  if (task.kind == "backfill") {
    return fmt::format(
        "{} index {} of table {}",
        task.waits ? fmt::format("waiting for {} to build", task.for_node) : "building", task.index,
        task.table);
  }
  if (task.restore) return task.restore->is_running ? "running" : "stopped";
  if (task.recurs) return "running (periodic)";
  return task.can_be_cancelled ? "running; can be cancelled" : "running";
}

ExitCode List(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto looked = Look(global, *status);
  if (!looked) return output.Fail(looked.error());
  const TasksSeen& seen = *looked;
  if (output.json()) {
    Json tasks = Json::array();
    for (const insight::LongTask& task : seen.tasks) tasks.push_back(insight::ToJson(task));
    Json silent = Json::array();
    for (const auto& [name, error] : seen.silent) {
      silent.push_back({{"name", name}, {"error", error}});
    }
    output.Json({{"tasks", std::move(tasks)}, {"silent", std::move(silent)}});
  } else {
    std::vector<std::vector<std::string>> rows = {{"task", "progress", "state"}};
    for (const insight::LongTask& task : seen.tasks) {
      const std::string progress = insight::SayProgress(task);
      rows.push_back({insight::NameOf(task), progress.empty() ? "-" : progress, StateOf(task)});
    }
    if (rows.size() > 1) {
      for (const std::string& line : FormatTable(rows)) output.Line(line);
    } else {
      output.Line(seen.silent.empty() ? "no background tasks are running"
                                      : "no background tasks are running on the nodes that answer");
    }
    for (const insight::LongTask& task : seen.tasks) {
      if (!task.restore) continue;
      output.Paragraph(task.restore->Say());
      PrintRestoreCommands(output, *task.restore);
    }
    for (const auto& [name, error] : seen.silent) output.Line(name + "  " + error);
  }
  return seen.silent.empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
}

// Those that are waited for; a member that does not answer may have some. Where all are, what comes
// again and again is not: of large data there is always some under way.
struct Left {
  std::vector<std::string> tasks;
  std::vector<std::string> silent;

  size_t size() const { return tasks.size() + silent.size(); }
};

Left LeftOf(const TasksSeen& seen, const std::vector<insight::TaskName>& names) {
  Left left;
  for (const insight::LongTask& task : seen.tasks) {
    const bool named =
        std::ranges::any_of(names, [&](const insight::TaskName& name) { return name.Means(task); });
    if (named || (names.empty() && !task.recurs)) left.tasks.push_back(insight::NameOf(task));
  }
  for (const auto& [node, error] : seen.silent) {
    const bool named = std::ranges::any_of(names, [&](const insight::TaskName& name) {
      return name.node.empty() || name.node == node;
    });
    if (named || names.empty()) left.silent.push_back(node);
  }
  return left;
}

ExitCode WaitForTasks(const GlobalOptions& global, const std::vector<std::string>& words) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const std::vector<AskedMember> members = MembersOf(*status);
  const auto names = ParseNames(words, members);
  if (!names) return output.Fail(names.error());
  size_t most = 0;
  Left left;
  const auto waited = WaitFor(output, "tasks", [&]() -> Result<HowFar> {
    const auto seen = Look(global, *status);
    if (!seen) return std::unexpected(seen.error());
    left = LeftOf(*seen, *names);
    for (const insight::LongTask& task : seen->tasks) {
      if (!task.restore || task.restore->is_running ||
          std::ranges::count(left.tasks, task.kind) == 0)
        continue;
      return Fail(Code::kConflict, task.restore->Say() + ". " + task.restore->Advice());
    }
    most = std::max(most, left.size());
    return HowFar{.done = most - left.size(), .total = most, .ended = left.size() == 0};
  });
  if (!waited) return output.Fail(waited.error());
  if (waited->interrupted) {
    std::vector<std::string> said = left.tasks;
    for (const std::string& node : left.silent) said.push_back(node + " (does not answer)");
    output.Note(fmt::format("these tasks continue in the background: {}", fmt::join(said, ", ")));
    return ExitCode::kInterrupted;
  }
  if (output.json()) {
    output.Json({{"ended", true}, {"seconds", waited->seconds}});
  } else {
    output.Line(most == 0 ? "no such tasks are running"
                          : fmt::format("all tasks finished, after {:.1f} s", waited->seconds));
  }
  return ExitCode::kOk;
}

ExitCode Cancel(const GlobalOptions& global, const std::string& word) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const std::vector<AskedMember> members = MembersOf(*status);
  const auto name = insight::ParseTaskName(word, NamesOf(members));
  if (!name) return output.Fail(name.error());
  if (name->kind == "restore") {
    return output.Fail(
        {Code::kConflict,
         "to end a restore and leave its data as it is, use 'eddyctl backup abandon'"});
  }
  std::vector<AskedMember> asked;
  for (const AskedMember& member : members) {
    if (name->node.empty() || name->node == member.name) asked.push_back(member);
  }
  const auto said = AskEach<uint64_t>(
      global, asked, "tasks.cancel", {{"kind", name->kind}},
      [](const Json& json, size_t) { return json.at("cancelled").get<uint64_t>(); });
  if (const auto refusal = RefusalAmong(said)) return output.Fail(*refusal);
  uint64_t cancelled = 0;
  std::vector<std::string> nodes;
  Json silent = Json::array();
  for (size_t i = 0; i < asked.size(); ++i) {
    if (!said[i]) {
      // A refusal is the same at each.
      if (said[i].error().code == Code::kConflict) return output.Fail(said[i].error());
      silent.push_back({{"name", asked[i].name}, {"error", said[i].error().text}});
      if (!output.json()) output.Aside(asked[i].name + "  " + said[i].error().text);
      continue;
    }
    cancelled += *said[i];
    if (*said[i] > 0) nodes.push_back(asked[i].name);
  }
  if (output.json()) {
    output.Json({{"cancelled", cancelled}, {"nodes", nodes}, {"silent", silent}});
  } else {
    output.Line(nodes.empty()
                    ? fmt::format("there was no {} to cancel", word)
                    : fmt::format("cancelled on {}: {} comparisons return to their normal schedule",
                                  fmt::join(nodes, ", "), cancelled));
  }
  return silent.empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
}

}  // namespace

void AddTaskCommands(Verb app) {
  const Verb tasks = app.Add("tasks", "List, wait for and cancel background tasks");
  tasks.Does(List);
  tasks.Add("list", "List background tasks").Does(List);

  const Verb wait =
      tasks.Add("wait", "Wait until all background tasks have finished, except periodic ones");
  const auto names = std::make_shared<std::vector<std::string>>();
  wait.Take("TASK", names.get(), "Only these tasks: KIND or NODE/KIND, as listed by tasks");
  wait.Does([names](const GlobalOptions& global) { return WaitForTasks(global, *names); });

  const Verb cancel = tasks.Add("cancel", "Cancel a manually started repair");
  const auto name = std::make_shared<std::string>();
  cancel.Take("TASK", name.get(), "KIND, or NODE/KIND").Required();
  cancel.Does([name](const GlobalOptions& global) { return Cancel(global, *name); });
}

}  // namespace eddy::tools
