// The checkpoints of a backup during a rolling upgrade, when nodes cannot yet be rewound. All nodes
// take them while no transaction or script is running, so that the backup has each of those whole
// or not at all (node/features/commands/transactions/transaction_pause.h). One thread.
#pragma once

#include "base/status.h"
#include "tools/backup/create/backup_cut.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// Afterwards backup.begin with the same id gives those checkpoints, or takes one where none is.
// The error says why a transaction may be in them only in part; the backup can still be made.
[[nodiscard]] Status TakeCheckpointsInPause(const GlobalOptions& global, const BackupCut& cut);

}  // namespace eddy::tools
