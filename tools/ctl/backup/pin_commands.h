// backup pin and backup unpin.
#pragma once

#include "tools/ctl/verb.h"

namespace eddy::tools {

void AddPinCommands(Verb backup);

}  // namespace eddy::tools
