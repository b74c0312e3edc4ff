#include "server/insight/tasks.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/nearest.h"
#include "base/text/text.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

const std::vector<std::string> kKinds = {"repair", "transfer", "handover", "trees",   "scrub",
                                         "mend",   "hints",    "backfill", "restore", "drop"};

std::optional<uint64_t> NumberOf(const Json& task, const char* name) {
  const auto found = task.find(name);
  return found == task.end() ? std::nullopt : std::optional(found->get<uint64_t>());
}

}  // namespace

std::vector<LongTask> ReadTasks(const std::string& node, const Json& answer) {
  std::vector<LongTask> tasks;
  for (const Json& json : answer.at("tasks")) {
    tasks.push_back({.node = node,
                     .kind = json.at("kind").get<std::string>(),
                     .for_node = json.value("for", ""),
                     .waits = json.value("waits", false),
                     .recurs = json.value("recurs", false),
                     .can_be_cancelled = json.at("can_be_cancelled").get<bool>(),
                     .done = NumberOf(json, "done"),
                     .total = NumberOf(json, "total"),
                     .left = NumberOf(json, "left"),
                     .unit = json.value("unit", "")});
  }
  return tasks;
}

Result<TaskName> ParseTaskName(std::string_view text, const std::vector<std::string>& nodes) {
  TaskName name;
  const size_t slash = text.rfind('/');
  name.kind = text.substr(slash == std::string_view::npos ? 0 : slash + 1);
  if (slash != std::string_view::npos) {
    name.node = text.substr(0, slash);
    if (std::ranges::find(nodes, name.node) == nodes.end()) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{}: no member is named {}: there are {}", Quoted(text),
                              Quoted(name.node), fmt::join(nodes, ", ")));
    }
  }
  if (std::ranges::find(kKinds, name.kind) == kKinds.end()) {
    const auto nearest = Nearest(std::string_view(name.kind).substr(0, 60), kKinds);
    return Fail(
        Code::kInvalidArgument,
        fmt::format("{} is not a task{}: use NODE/KIND, or KIND for every node; the kinds are {}",
                    Quoted(text), nearest ? fmt::format(" (did you mean {}?)", *nearest) : "",
                    fmt::join(kKinds, ", ")));
  }
  return name;
}

std::string NameOf(const LongTask& task) {
  return task.node.empty() ? task.kind : task.node + "/" + task.kind;
}

std::string SayProgress(const LongTask& task) {
  if (task.done && task.total) {
    return fmt::format("{} of {} {} ({} %)", FormatCount(*task.done), FormatCount(*task.total),
                       task.unit, *task.total == 0 ? 100 : *task.done * 100 / *task.total);
  }
  if (task.done && task.percent) {
    return fmt::format("{} {} ({} %)", FormatCount(*task.done), task.unit, *task.percent);
  }
  if (task.left) return fmt::format("{} {} left", FormatCount(*task.left), task.unit);
  return "";
}

Json ToJson(const LongTask& task) {
  Json object = {{"task", NameOf(task)}, {"node", task.node}, {"kind", task.kind}};
  if (!task.table.empty()) object.update({{"table", task.table}, {"index", task.index}});
  if (task.kind == "hints" || task.kind == "backfill") {
    object.update({{"for", task.for_node}, {"waits", task.waits}});
  }
  if (task.restore) object["restore"] = ToJson(std::vector{*task.restore}).front();
  if (task.percent) object["percent"] = *task.percent;
  if (task.done) object["done"] = *task.done;
  if (task.total) object["total"] = *task.total;
  if (task.left) object["left"] = *task.left;
  if (!task.unit.empty()) object["unit"] = task.unit;
  if (task.recurs) object["recurs"] = true;
  object["can_be_cancelled"] = task.can_be_cancelled;
  return object;
}

}  // namespace eddy::insight
