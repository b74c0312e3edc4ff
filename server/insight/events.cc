#include "server/insight/events.h"

#include <algorithm>
#include <map>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/text.h"

namespace eddy::insight {

nlohmann::ordered_json ToJson(const Event& event) {
  return {{"at_ms", event.at.time_since_epoch().count()},
          {"kind", event.kind},
          {"node", event.node},
          {"text", event.text},
          {"by", event.by}};
}

std::optional<Event> EventIn(const nlohmann::ordered_json& json) {
  try {
    Event event{.at = WallTime(std::chrono::milliseconds(json.at("at_ms").get<int64_t>()))};
    json.at("kind").get_to(event.kind);
    json.at("node").get_to(event.node);
    json.at("text").get_to(event.text);
    json.at("by").get_to(event.by);
    return event;
  } catch (const nlohmann::ordered_json::exception&) {
    return std::nullopt;
  }
}

std::vector<Event> MergeEvents(std::vector<Event> events) {
  constexpr std::chrono::seconds kSpreads{10};
  std::ranges::stable_sort(events, {}, &Event::at);
  std::vector<Event> merged;
  std::map<std::pair<std::string, std::string>, size_t> last;  // by node and kind
  for (Event& event : events) {
    const auto [place, is_first] = last.try_emplace({event.node, event.kind});
    Event* const before = is_first ? nullptr : &merged[place->second];
    if (before != nullptr && event.at <= before->at + kSpreads &&
        std::ranges::find_first_of(before->by, event.by) == before->by.end()) {
      before->by.insert(before->by.end(), event.by.begin(), event.by.end());
      std::ranges::sort(before->by, NaturalLess);
    } else {
      place->second = merged.size();
      merged.push_back(std::move(event));
    }
  }
  return merged;
}

}  // namespace eddy::insight
