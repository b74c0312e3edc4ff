// The admin calls behind `eddyctl compact` (server/monitor/space_reclaimer.h). Loop thread only.
#pragma once

#include "server/api/admin_table.h"

namespace eddy::server {

// Both answer with the state of the node's latest requested compaction.
AdminAnswer StartCompaction(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer ShowCompaction(const ProcessSubject& process, const nlohmann::ordered_json& arguments);

}  // namespace eddy::server
