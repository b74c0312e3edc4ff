// The admin calls about the settings that the members decide together (node/cluster/settings.h).
#pragma once

#include "server/admin/admin_calls.h"
#include "server/admin/admin_process.h"

namespace eddy::server {

// Sentences about the keys of this node's configuration that the settings override.
nlohmann::ordered_json OverriddenConfig(const ProcessSubject& process);

AdminAnswer ShowClusterSettings(const ProcessSubject& process,
                                const nlohmann::ordered_json& arguments);
AdminAnswer ChangeClusterSettings(const ProcessSubject& process,
                                  const nlohmann::ordered_json& arguments);

}  // namespace eddy::server
