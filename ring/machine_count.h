// Counts nodes for messages. The cores of a node are separate members (ring/machine.h), but people
// count them as one node. A pure function.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <string>

#include "ring/machine.h"

namespace eddy::ring {

// `name_of` gives the member's name of an element.
template <class Members, class NameOf = std::identity>
size_t CountMachines(const Members& members, NameOf name_of = {}) {
  std::set<std::string> machines;
  for (const auto& member : members) machines.emplace(MachineOf(std::invoke(name_of, member)));
  return machines.size();
}

}  // namespace eddy::ring
