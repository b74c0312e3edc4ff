// What `eddyd --check-config` checks beyond the values: the files that they name, and what a start
// would refuse because of the data directory, even while a node is using it. Blocks.
#pragma once

#include <string>
#include <vector>

#include "server/config/config.h"

namespace eddy::server {

struct ConfigFindings {
  std::vector<ConfigError> errors;  // the node would not start
  std::vector<std::string> warnings;
};

// Requires a complete configuration. Changes nothing.
ConfigFindings CheckConfigBeforeStart(const Config& config);

}  // namespace eddy::server
