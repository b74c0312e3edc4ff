// How stale reads may be, as all members together see it.
#pragma once

#include <map>
#include <string>

#include "server/insight/staleness.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// By bucket. Who is silent, or of a version that does not say, has no part in it. Fails only
// if a node refuses.
Result<std::map<std::string, insight::BucketStaleness>> AskStaleness(
    const GlobalOptions& global, const wire::NodeStatus& status);

}  // namespace eddy::tools
