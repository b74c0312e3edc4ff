// Commands that change what the members decide together: users, libraries, keyspace events.
#pragma once

#include <functional>
#include <vector>

#include "node/cluster/settings.h"
#include "server/api/redis/resp_call.h"

namespace eddy::server {

// Has the changes made, whose values are JSON, and answers with `done`, or why they were not. The
// connection's next commands wait, so they go by the new settings. `is_so`: whether somebody else
// has made the same meanwhile, which is as good; cluster clients send such commands to all nodes at
// once.
void RespDecide(const RespCall& call, const std::vector<cluster::SettingsChange>& changes,
                RespPipeline::Write done, std::function<bool()> is_so = nullptr);

inline void RespWriteOk(RespWriter* writer) { writer->Simple("OK"); }

}  // namespace eddy::server
