// Serves a restore's writes and listings of items (wire::IsRestoreOfItems) as those of any client,
// so that indexes and streams follow. Loop thread only.
#pragma once

#include "server/api/dynamodb/tables/table_service.h"
#include "server/api/front.h"
#include "wire/client_message.h"

namespace eddy::server {

// For a request from a restore's connection. False: it is for the node, and both are untouched.
// Otherwise `done` is called once, later, unless the process stops first.
bool ServeRestoredItems(TableService* service, wire::ClientRequest* request, Front::Done* done);

}  // namespace eddy::server
