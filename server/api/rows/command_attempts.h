// Lets a command with a request id run once in an eventually consistent bucket, although its client
// does not say which of its requests are retries. Loop thread only.
//
// Each attempt first writes a row of its own under the id, and then lists the rows of that id. Of
// two attempts at least one sees the other, and goes on as a declared retry, which gets the first
// attempt's answer or an unknown outcome. Clients that number their writes declare their retries
// themselves, and do not pay for this.
#pragma once

#include <string_view>

#include "server/api/rows/row_host.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

bool NeedsAttemptRow(RowHost* host, const wire::ClientRequest& request);

// Borrows the host.
Task<wire::ClientReply> RunAsAttempt(RowHost* host, wire::ClientRequest request);

}  // namespace eddy::server
