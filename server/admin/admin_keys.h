// The admin calls about what clients do with keys: which of them they ask for most, and the steps
// of each request for one of them. Loop thread only.
#pragma once

#include <nlohmann/json.hpp>

#include "server/admin/admin_calls.h"
#include "server/admin/admin_process.h"

namespace eddy::server {

// Of the last minute: `seconds`, how many `requests` there were, and the `keys` asked for most,
// `most` of them, then as many of the others with the largest values.
AdminAnswer ShowKeyLoads(const ProcessSubject& process, const nlohmann::ordered_json& arguments);

// Begins the trace `id` of a key, and says `begun`; from then on, the `requests` that it has seen
// (server/metrics/key_tracer.h).
AdminAnswer TraceKey(const ProcessSubject& process, const nlohmann::ordered_json& arguments);

// By bucket (node/routing/staleness.h): `predicted`, the share of reads with `r` that would miss a
// write so long after its answer; `observed`, of reads with r = 1; and of how many `writes` and
// `reads`.
AdminAnswer ShowStaleness(const ProcessSubject& process, const nlohmann::ordered_json& arguments);

}  // namespace eddy::server
