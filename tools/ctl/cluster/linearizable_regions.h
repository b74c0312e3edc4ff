// The choice that `region add` needs: whether the linearizable data that only the first region
// stores stays there, or spreads over all regions.
#pragma once

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// For a command without that choice: kInvalidArgument, which explains it, if there is such data and
// the members that join by this answer of cluster.plan could store it.
[[nodiscard]] Status CheckNoLinearizableData(const GlobalOptions& global,
                                             const nlohmann::ordered_json& plan);

// Gives equal shares in all regions to the linearizable buckets, databases and tables whose regions
// the operator has not chosen, and waits until they have moved. Reports its own failure.
ExitCode SpreadLinearizableData(const GlobalOptions& global);

}  // namespace eddy::tools
