// What has happened to the members of a cluster: starts, deaths, faults found and healed. Each node
// notes what it does and sees, so the cluster still knows of one whose disk is gone. Pure
// functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/time.h"

namespace eddy::insight {

struct Event {
  WallTime at;
  std::string kind;             // for programs: docs/operate/monitoring.md lists them
  std::string node;             // to whom it has happened
  std::string text;             // for people, behind that name
  std::vector<std::string> by;  // who has noted it
};

nlohmann::ordered_json ToJson(const Event& event);
std::optional<Event> EventIn(const nlohmann::ordered_json& json);

// Oldest first, and as one what several have seen within some seconds.
std::vector<Event> MergeEvents(std::vector<Event> events);

}  // namespace eddy::insight
