// Refuses a change of the setting `leaders` (server/insight/settings/leaders.h) that could have no
// effect. Entries that are not new pass, so that a node's removal never blocks a later change.
#pragma once

#include "base/status.h"
#include "ring/leader_settings.h"
#include "server/admin/admin_process.h"

namespace eddy::server {

[[nodiscard]] Status CheckLeaders(const ProcessSubject& process, const ring::LeaderSettings& after);

}  // namespace eddy::server
