#include "server/insight/keys/trace.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// A client's node, an owner that it hands the request to, and that one's replicas.
constexpr int kNodesDeep = 4;

// What the node `at` has noted of that step of `by`; null: nothing.
const Json* Served(const TraceNotes& notes, const std::string& by, const Json& step) {
  const auto node = notes.find(step.at("node").get<std::string>());
  if (node == notes.end() || step.at("op") == "") return nullptr;
  for (const Json& request : node->second.at("requests")) {
    const bool is_it = request.value("from", "") == by && request.at("op") == step.at("op") &&
                       request.at("what") == step.at("what");
    if (is_it) return &request;
  }
  return nullptr;
}

Json StepsOf(const TraceNotes& notes, const std::string& node, const Json& request, int deep) {
  Json steps = Json::array();
  for (const Json& noted : request.at("steps")) {
    const std::string other = noted.at("node").get<std::string>();
    Json step = {{"node", other.empty() ? node : other}, {"what", noted.at("what")},
                 {"at_us", noted.at("at_us")},           {"us", noted.at("us")},
                 {"error", noted.at("error")},           {"awaited", false}};
    const Json* const served = other.empty() ? nullptr : Served(notes, node, noted);
    if (const std::string owner = noted.value("hint_for", ""); !owner.empty()) {
      step["hint_for"] = owner;
    }
    if (noted.at("op") == "") step["nobody_waits"] = true;
    if (other.empty()) {
      step["taken_us"] = noted.at("taken_us");
      step["waited_for_disk"] = noted.at("waited_for_disk");
    } else if (served != nullptr) {
      step["there_us"] = served->at("us");
      if (!noted.at("us").is_null() && !served->at("us").is_null()) {
        step["way_us"] =
            std::max<int64_t>(noted.at("us").get<int64_t>() - served->at("us").get<int64_t>(), 0);
      }
      if (deep < kNodesDeep) step["steps"] = StepsOf(notes, other, *served, deep + 1);
    }
    steps.push_back(std::move(step));
  }
  // The answer came with the end of one of them: the last before it.
  if (request.at("us").is_null()) return steps;
  Json* last = nullptr;
  int64_t last_end = -1;
  for (Json& step : steps) {
    if (step.at("us").is_null()) continue;
    const int64_t end = step.at("at_us").get<int64_t>() + step.at("us").get<int64_t>();
    if (end > request.at("us").get<int64_t>() || end < last_end) continue;
    last = &step;
    last_end = end;
  }
  if (last != nullptr) (*last)["awaited"] = true;
  return steps;
}

bool StepsUnderWay(const Json& steps) {
  return std::ranges::any_of(steps, [](const Json& step) {
    return (step.at("us").is_null() && !step.contains("nobody_waits")) ||
           (step.contains("steps") && StepsUnderWay(step.at("steps")));
  });
}

std::string Milliseconds(int64_t us) {
  return fmt::format("{:.2f} ms", static_cast<double>(us) / 1000);
}

// "write: merged after 0.05 ms, then synced".
std::string SayStep(const Json& step) {
  const std::string what = step.at("what").get<std::string>();
  const std::string error = step.at("error").get<std::string>();
  const bool is_own = step.contains("taken_us");
  std::vector<std::string> parts;
  if (step.contains("nobody_waits")) {
    parts.emplace_back("in the background");
  } else if (step.at("us").is_null()) {
    parts.emplace_back("no answer yet");
  } else if (is_own && what == "read") {
    parts.emplace_back(step.at("waited_for_disk").get<bool>() ? "waited for its disk"
                                                              : "from memory");
  } else if (is_own && !step.at("taken_us").is_null()) {
    parts.push_back(fmt::format("merged after {}, then on disk",
                                Milliseconds(step.at("taken_us").get<int64_t>())));
  } else if (is_own) {
    parts.emplace_back("written to disk");
  } else if (step.contains("way_us")) {
    parts.push_back(fmt::format("{} on the node, {} in the network",
                                Milliseconds(step.at("there_us").get<int64_t>()),
                                Milliseconds(step.at("way_us").get<int64_t>())));
  }
  if (!error.empty()) parts.push_back(error);
  if (step.at("awaited").get<bool>()) parts.emplace_back("the reply waited for this");
  const std::string named = what == "request" ? "request forwarded"
                            : step.contains("hint_for")
                                ? fmt::format("hint for {}, which does not answer",
                                              step.at("hint_for").get<std::string>())
                                : what;
  return parts.empty() ? named : fmt::format("{}: {}", named, fmt::join(parts, "; "));
}

void SaySteps(const Json& steps, int64_t since_us, const std::string& indent,
              std::vector<std::vector<std::string>>* rows) {
  for (const Json& step : steps) {
    const int64_t at = since_us + step.at("at_us").get<int64_t>();
    const Json& took = step.at("us");
    rows->push_back({Milliseconds(at), took.is_null() ? "-" : Milliseconds(took.get<int64_t>()),
                     step.at("node").get<std::string>(), indent + SayStep(step)});
    if (!step.contains("steps")) continue;
    // By the other node's clock, as if both ways took as long.
    SaySteps(step.at("steps"), at + step.value("way_us", int64_t{0}) / 2, indent + "  ", rows);
  }
}

}  // namespace

Json PutTogether(const TraceNotes& notes, const std::string& request) {
  std::vector<std::pair<int64_t, Json>> found;
  for (const auto& [node, said] : notes) {
    for (const Json& noted : said.at("requests")) {
      if (!noted.contains("door")) continue;
      if (!request.empty() && noted.value("request", "") != request) continue;
      found.emplace_back(-noted.at("ago_us").get<int64_t>(),
                         Json{{"node", node},
                              {"door", noted.at("door")},
                              {"command", noted.at("command")},
                              {"queued_us", noted.at("queued_us")},
                              {"us", noted.at("us")},
                              {"ending", noted.at("ending")},
                              {"steps", StepsOf(notes, node, noted, 1)}});
    }
  }
  std::ranges::stable_sort(found, {}, &std::pair<int64_t, Json>::first);
  if (request.empty() && found.size() > 1) found.resize(1);
  Json requests = Json::array();
  for (auto& [at, one] : found) requests.push_back(std::move(one));
  return requests;
}

bool IsUnderWay(const Json& requests) {
  return std::ranges::any_of(requests, [](const Json& request) {
    return request.at("us").is_null() || StepsUnderWay(request.at("steps"));
  });
}

std::vector<std::vector<std::string>> SayTrace(const Json& request) {
  std::vector<std::vector<std::string>> rows = {{"at", "took", "node", "step"}};
  const std::string node = request.at("node").get<std::string>();
  if (const auto queued = request.at("queued_us").get<int64_t>(); queued > 0) {
    rows.push_back({Milliseconds(0), Milliseconds(queued), node, "queued"});
  }
  SaySteps(request.at("steps"), 0, "", &rows);
  return rows;
}

}  // namespace eddy::insight
