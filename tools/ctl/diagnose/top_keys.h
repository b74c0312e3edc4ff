// top --keys: which keys clients ask for most, or which of those are largest.
#pragma once

#include <cstddef>
#include <string>

#include "tools/ctl/command.h"

namespace eddy::tools {

struct TopKeysOptions {
  bool keys = false;
  std::string by = "requests";  // or size
  size_t most = 20;
};

// One look.
ExitCode ShowTopKeys(const GlobalOptions& global, const TopKeysOptions& options);

}  // namespace eddy::tools
