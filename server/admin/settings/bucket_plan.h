// The admin call buckets.plan (docs/reference/admin-api.md): a bucket's
// properties, and what a change of them would do. It changes nothing. Loop thread.
//
// A node cannot read the members' records within one call. So where the plan depends on them, the
// answer names what the caller must find out and send with its next call.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "server/api/admin_table.h"

namespace eddy::server {

AdminAnswer PlanBucketChange(const ProcessSubject& process,
                             const nlohmann::ordered_json& arguments);

}  // namespace eddy::server
