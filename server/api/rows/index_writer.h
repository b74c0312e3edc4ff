// Keeps the index entries of a key (wire/rows/index_entry.h) in step with its values. It runs on
// the node that has received the write, and needs no agreement with others. Loop thread only.
//
//   write the new entries ─┬─▶ write the value ─▶ reply ─▶ read the key ─▶ remove the entries
//   read the key ──────────┘                                               of replaced values
//
// An acknowledged value therefore has its entries, and an interrupted write leaves only entries
// too many, which a look-up ignores. An entry is removed only when a read proves that its value was
// replaced.
#pragma once

#include <functional>

#include "server/api/rows/row_host.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

// Whether a write has entries to add, or may have some to remove.
bool NeedsIndexWriter(const node::BucketTable& buckets, const wire::ClientRequest& request);

// Takes any write, and borrows the host. The task ends when the old entries are removed.
// `written`, if given, gets the reply before that.
Task<wire::ClientReply> WriteWithIndexes(
    RowHost* host, wire::ClientRequest request,
    std::function<void(const wire::ClientReply&)> written = {});

// Serves wire::RangeAction::Kind::kRepair. Removing is safe only if every value that was written
// before `repair_before` has reached a primary replica of this region.
Task<wire::ClientReply> RepairIndexes(RowHost* host, wire::ClientRequest request);

}  // namespace eddy::server
