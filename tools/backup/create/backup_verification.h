// Reads every file and record of a stored backup. One thread.
#pragma once

#include <vector>

#include "base/status.h"
#include "tools/backup/backup_place.h"
#include "tools/ctl/output.h"
#include "tools/ctl/progress.h"

namespace eddy::tools {

// The flaws of a backup whose manifest is readable. An error if it could not be read to its end.
[[nodiscard]] Result<std::vector<BackupFlaw>> VerifyBackup(BackupPlace* place,
                                                           const FoundBackup& backup,
                                                           Progress* progress);

// Keeps later backups from reusing the files among the flaws, or warns that it cannot.
void NoteDamagedFiles(const Output& output, BackupPlace* place, const BackupManifest& backup,
                      const std::vector<BackupFlaw>& flaws);

}  // namespace eddy::tools
