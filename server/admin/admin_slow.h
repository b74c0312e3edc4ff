// The operations of late that took long at this node, for the call slow.show.
#pragma once

#include "server/admin/admin_calls.h"
#include "server/admin/admin_process.h"

namespace eddy::server {

AdminAnswer ShowSlowOperations(const ProcessSubject& process,
                               const nlohmann::ordered_json& arguments);

}  // namespace eddy::server
