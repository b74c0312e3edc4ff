// Looks up keys by their terms, one page at a time. Loop thread only.
//
// An entry only suggests a key. Each key is read, and is returned only if a sibling has the term.
// A look-up removes nothing, because the entry of a write under way precedes its value.
//
// Entries are listed with their tombstones. A write that keeps its term replaces one entry by
// another, and replicas that list at different moments could otherwise omit both. For the same
// reason the key in whose entries a list ends is always read.
#pragma once

#include "server/api/rows/row_host.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

// Borrows the host. Requires a wire::RangeAction for an index that the bucket has.
Task<wire::ClientReply> LookUp(RowHost* host, wire::ClientRequest request);

}  // namespace eddy::server
