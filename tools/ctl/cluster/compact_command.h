// What other commands use of `eddyctl compact`.
#pragma once

#include <set>
#include <string>

#include "tools/ctl/command.h"

namespace eddy::tools {

// As `eddyctl compact --purge --keep-history` in these regions, but it reports only failures.
ExitCode PurgeRegions(const GlobalOptions& global, const std::set<std::string>& regions);

}  // namespace eddy::tools
