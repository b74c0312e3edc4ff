// Loads the function libraries of an imported Redis, with FUNCTION LOAD on the Redis port of a
// node.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/ctl/command.h"
#include "tools/migrate/source.h"

namespace eddy::tools {

// Returns how many libraries the cluster lacked and now has, or would have after a dry run. Each
// one that is not loaded is named in `left_out`, with the reason. A library of the same name with
// other code is never replaced, because libraries are shared by all databases and so by all
// applications.
uint64_t ImportFunctions(const GlobalOptions& global, const std::vector<std::string>& libraries,
                         bool dry_run, const Wait& wait, std::vector<std::string>* left_out);

}  // namespace eddy::tools
