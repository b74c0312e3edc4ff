// The subcommand accept-loss, which `cluster` and `region` both have.
#pragma once

#include "tools/ctl/command.h"

namespace eddy::tools {

void AddAcceptLoss(const Verb& parent);

}  // namespace eddy::tools
