#include "server/monitor/event_log.h"

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <utility>

#include <nlohmann/json.hpp>

namespace eddy::server {

void EventLog::Open(const std::string& directory) {
  path_ = directory + "/EVENTS";
  std::ifstream file(path_);
  for (std::string line; std::getline(file, line);) {
    if (auto event = insight::EventIn(nlohmann::ordered_json::parse(line, nullptr, false)))
      Note(*std::move(event));
  }
}

void EventLog::Note(insight::Event event) {
  if (event.kind == kFlush &&
      std::ranges::count(events_, event.kind, &insight::Event::kind) >= kFlushesMax) {
    events_.erase(std::ranges::find(events_, event.kind, &insight::Event::kind));
  }
  if (events_.size() == kEventsMax) events_.pop_front();
  events_.push_back(std::move(event));
  unwritten_ = !path_.empty();
}

std::string_view EventLog::LastKindOf(std::string_view node) const {
  const auto last =
      std::ranges::find(events_.rbegin(), events_.rend(), node, &insight::Event::node);
  return last == events_.rend() ? std::string_view() : last->kind;
}

std::function<void()> EventLog::TakeWrite() {
  unwritten_ = false;
  return [path = path_, events = events_] {
    const std::string fresh = path + ".new";
    std::ofstream file(fresh);
    for (const insight::Event& event : events) {
      file << insight::ToJson(event).dump(-1, ' ', false,
                                          nlohmann::ordered_json::error_handler_t::replace)
           << '\n';
    }
    file.close();
    if (file) std::rename(fresh.c_str(), path.c_str());
  };
}

}  // namespace eddy::server
