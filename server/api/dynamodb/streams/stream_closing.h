// Ends a stream that its table no longer names:
//
//   each row of the table has none of its events ─▶ each shard has a closing batch ─▶ it is closed
//
// The rows are read linearizably, so the stream gets every change that was answered before it was
// disabled. An event that is decided later belongs to no stream, and is dropped. A deleted table
// keeps its rows until then, and refuses writes. Loop thread only.
//
// Asking the members for their marks would be quicker, but could miss a row that is being
// transferred. While a stream is being enabled or disabled, changes may be missing from it, but
// none is repeated.
#pragma once

#include "base/status.h"
#include "server/api/dynamodb/tables/catalogue.h"

namespace eddy::server {

// Any number of nodes may run it at once, and it may be run again after an error.
Task<Status> CloseStream(TableContext* context, Catalogue* catalogue, StreamRef stream);

}  // namespace eddy::server
