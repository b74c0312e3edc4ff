// `eddyctl bucket drop`: closes a bucket, deletes its keys and removes its properties. If it stops
// halfway, only that bucket stays closed, and a second run finishes the work.
#pragma once

#include <string>

#include "tools/ctl/command.h"

namespace eddy::tools {

ExitCode DropBucket(const GlobalOptions& global, const std::string& bucket, bool yes);

}  // namespace eddy::tools
