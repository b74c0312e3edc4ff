// Asks the cluster how far back its buckets and tables can be restored. One thread.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "server/insight/verdict/health.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// The answer to cluster.recovery of the node that gave `status`. An older node refuses the call.
[[nodiscard]] Result<nlohmann::ordered_json> AskRecovery(
    const GlobalOptions& global, const wire::NodeStatus& status,
    const std::vector<std::string>& leaving = {});

// An empty object if no member keeps history, or the user may not ask.
nlohmann::ordered_json AskRecoveryIfKept(const GlobalOptions& global,
                                         const wire::NodeStatus& status,
                                         const std::vector<insight::NodeView>& members);

// bucket list --recovery.
ExitCode ListRecoveryWindows(const GlobalOptions& global);

}  // namespace eddy::tools
