// Routes a request that has met a large collection (LargeRequest) to the leader of its key.
#pragma once

#include "node/inbox.h"
#include "node/services.h"

namespace eddy::node {

// Sends the request on, to another node or to this one as a command. False: it is a read that this
// node has to serve itself, and `request` is unchanged.
bool RouteLargeRequest(OpContext& context, const Services& node, LargeRequest* request);

}  // namespace eddy::node
