// bucket list: the buckets, with their properties, their size or their stale reads.
#pragma once

#include "tools/ctl/command.h"

namespace eddy::tools {

void AddBucketListCommand(Verb bucket);

}  // namespace eddy::tools
