// The admin call requests.history. Loop thread only.
#pragma once

#include "server/admin/admin_calls.h"
#include "server/admin/admin_process.h"

namespace eddy::server {

// `intervals`, oldest first. Each has `from_ms_ago` and `to_ms_ago`, which are relative so that
// clock skew between nodes does not matter. For each of get, put and delete that had requests it
// has `took_below_us` (as in requests.show) and `failed`.
AdminAnswer ShowRequestHistory(const ProcessSubject& process,
                               const nlohmann::ordered_json& arguments);

}  // namespace eddy::server
