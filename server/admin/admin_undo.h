// The admin calls and settings of the undo log (storage/features/undo/undo_log.h). Loop thread
// only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"
#include "base/time.h"
#include "node/cluster/cluster.h"
#include "node/routing/bucket.h"
#include "server/api/admin_table.h"
#include "storage/features/undo/undo_log.h"
#include "wire/admin.h"

namespace eddy::server {

// Saves every bucket for the backup `id`, and returns the node's `tick` and newest `format`.
AdminAnswer SaveForBackup(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer ShowUndo(const ProcessSubject& process, const nlohmann::ordered_json& arguments);

// The tick to which a checkpoint is going to be rewound.
struct CheckpointCut {
  std::string id;
  uint64_t tick = 0;
};
// Before a call of the BackupKeeper. Passes the `tick` of a backup.begin, which it then returns for
// EndCheckpoint. Both fail with kConflict if the pages since that tick are incomplete.
[[nodiscard]] Result<std::optional<CheckpointCut>> PrepareBackupCall(
    const wire::AdminRequest& request, WallTime now, storage::UndoLog* undo);
[[nodiscard]] Status EndCheckpoint(const CheckpointCut& cut, storage::UndoLog* undo);

// Refuses settings that ask for a history which the members cannot keep.
[[nodiscard]] Status CheckUndoSettings(const ProcessSubject& process,
                                       const node::BucketTable& after);

// For this node.
storage::UndoPolicy UndoPolicyOf(const cluster::Cluster& cluster, const node::BucketTable& buckets);

}  // namespace eddy::server
