// Takes the replicated log from a database while its clients run
// (docs/internals/decisions/replicated-log.md#giving-up-the-log).
#pragma once

#include <string>

#include "tools/ctl/command.h"

namespace eddy::tools {

// False if the log spans regions.
Result<bool> CanRemoveLog(const GlobalOptions& global, const std::string& database);

// Leaves the database eventually consistent, on the replicas that it has. The database serves its
// clients after every step, and a second call continues an interrupted one. Prints no answer.
ExitCode RemoveLog(const GlobalOptions& global, const std::string& database);

}  // namespace eddy::tools
