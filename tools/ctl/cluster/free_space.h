// Whether the nodes have room for the data that a plan sends them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

struct SpaceShortage {
  std::vector<std::string> warnings;
  std::vector<std::string> full;  // machines that refuse writes already
};

// `received` has the bytes by member. Members that do not answer are left out.
SpaceShortage FindSpaceShortage(const GlobalOptions& global, const wire::NodeStatus& status,
                                const std::map<std::string, uint64_t>& received);

}  // namespace eddy::tools
