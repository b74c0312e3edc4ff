// The operator's say in the choice of leaders, which is one cluster-wide setting. A node's name may
// be that of a machine, and then stands for all its cores. A plain value.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "ring/machine.h"

namespace eddy::ring {

inline bool NamesMember(std::string_view name, std::string_view member) {
  return name == member || name == MachineOf(member);
}

struct LeaderSettings {
  static constexpr std::string_view kName = "leaders";

  std::map<std::string, std::string> moved;  // by logged database, the node that comes first
  std::set<std::string> avoided;
  uint64_t version = 0;  // of the settings that changed it last

  bool Avoids(std::string_view member) const {
    return std::ranges::any_of(avoided,
                               [&](const std::string& name) { return NamesMember(name, member); });
  }
};

}  // namespace eddy::ring
