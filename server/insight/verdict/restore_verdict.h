// What the locks of restores mean for the cluster's verdict. Pure.
#pragma once

#include <vector>

#include "server/insight/settings/restores.h"
#include "server/insight/verdict/health.h"

namespace eddy::insight {

// Locked data is unavailable, whatever its replicas could serve: for a while if its restore runs,
// and otherwise until an operator acts.
void JudgeRestores(const std::vector<RestoreView>& restores, Health* health);

}  // namespace eddy::insight
