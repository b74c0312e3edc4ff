// Applies a change of users to the connections that are open at the Redis port. A command is
// checked when it arrives, but a subscription, MONITOR, key tracking, a blocked command and a
// queued transaction outlast that check. Loop thread only, and never from inside a command.
#pragma once

#include "server/api/redis/resp_clients.h"
#include "server/auth/authority.h"

namespace eddy::server {

// Closes the connections of revoked users, and those that receive what their user may no longer
// see. A blocked command that is no longer allowed ends with an error.
void RespReviewConnections(Authority* authority, const RevokedUsers& revoked, RespClients* clients);

}  // namespace eddy::server
