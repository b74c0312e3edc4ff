// Waiting for hinted handoff, for the commands that need it.
#pragma once

#include <functional>
#include <vector>

#include "base/status.h"
#include "tools/ctl/command.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

// Each call of the result asks `holders`, and says how far the hints that they had at their first
// answer are delivered. Later hints do not count, so a busy cluster gets there too. It fails only
// if a node refuses. `global` is borrowed.
std::function<Result<HowFar>()> TrackHintDelivery(const GlobalOptions& global,
                                                  std::vector<AskedMember> holders);

}  // namespace eddy::tools
