// This node's part of the figures of table streams, for process.show and /metrics. Pure functions.
#pragma once

#include <span>

#include "server/api/dynamodb/streams/stream_report.h"
#include "server/insight/stream_health.h"
#include "server/metrics/metrics.h"

namespace eddy::server {

insight::StreamsHealth HealthOfStreams(std::span<const StreamReport> reports);
// The number of series is bounded, however many tables there are.
void AddStreamMetrics(MetricsPage* page, const insight::StreamsHealth& streams, bool with_names);

}  // namespace eddy::server
