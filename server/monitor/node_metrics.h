// The metrics of a running node. Every label has a bounded number of values: the operations, their
// results, the ports, and the members that this node knows. Loop thread only.
#pragma once

#include <string>

#include "server/monitor/monitored_parts.h"
#include "server/runtime/process_context.h"
#include "wire/hello.h"

namespace eddy::server {

// In Prometheus' text format (server/metrics/metrics.h).
std::string NodeMetrics(const ProcessContext& context, const MonitoredParts& parts,
                        const wire::NodeStatus& status, bool with_names);

}  // namespace eddy::server
