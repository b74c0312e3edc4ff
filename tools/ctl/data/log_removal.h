// Takes the replicated log from a database that has keys, while its clients run
// (docs/internals/decisions/replicated-log.md#giving-up-the-log).
#pragma once

#include <string>

#include "tools/ctl/command.h"

namespace eddy::tools {

// Leaves the database eventually consistent, on the replicas that it has. The database serves its
// clients after every step, and a second call continues an interrupted one. Prints no answer.
ExitCode RemoveLog(const GlobalOptions& global, const std::string& database);

}  // namespace eddy::tools
