// Reads a key that is not in memory from the leader's own disk, while that replica has all records
// of a replicated log (node/features/log/database_log.h). Part of the node, on its thread.
//
// Invariant: the record counts only if the term has lasted since the read began, and the replica
// still has all records. Otherwise the key is opened as `unread`, and a quorum reads it. The same
// follows damage, an error or a late disk.
#pragma once

#include <cstdint>

#include "node/operation.h"

namespace eddy::node {

class DatabaseLog;

class ColdRead {
 public:
  // Begins the read. `run`: as in OpenedKey::program. Borrows the log, and `disk_late_at`, which it
  // sets if it stops waiting for the disk.
  ColdRead(OpContext& context, uint64_t op, const Coordination& read, uint64_t run,
           const DatabaseLog* log, MonotonicTime* disk_late_at);

  // True from both: the operation has ended, and its result is in Inbox::opened.
  bool OnStore(OpContext& context, storage::StoreResult result);
  bool OnTick(OpContext& context);

  uint64_t epoch() const { return epoch_; }

 private:
  bool FallBack(OpContext& context);

  const DatabaseLog* log_;
  MonotonicTime* disk_late_at_;
  uint64_t epoch_;
  MonotonicTime late_at_;
  MonotonicTime give_up_at_;  // earlier, for a request with little time
  OpenedKey opened_;
};

}  // namespace eddy::node
