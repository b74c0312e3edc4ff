// Reads and deletes the rows of a key, one page at a time. Loop thread only.
//
// A page has every write and delete that a quorum of primary replicas had acknowledged before it
// began. It is no snapshot. A range delete removes each row with the context that it has read, so a
// concurrent write survives.
#pragma once

#include "server/api/rows/row_host.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

// Both borrow the host, and require a wire::RangeAction.
Task<wire::ClientReply> ReadRows(RowHost* host, wire::ClientRequest request);
Task<wire::ClientReply> DeleteRows(RowHost* host, wire::ClientRequest request);

}  // namespace eddy::server
