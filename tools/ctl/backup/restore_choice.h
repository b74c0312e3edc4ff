// Decides which cluster's backups a restore reads, or refuses to guess.
#pragma once

#include <expected>

#include "tools/backup/backup_folder.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// Whether the value of --cluster is an id of `backup list`. As in all other commands, the option
// also takes the name of the cluster to connect to.
bool NamesClusterOfBackups(const RestoreFlags& flags, const BackupList& list);

// The part of the list that the flags mean. Reports its failure. Asks the target who it is only if
// several clusters have backups.
[[nodiscard]] std::expected<BackupList, ExitCode> NarrowBackups(const GlobalOptions& global,
                                                                const RestoreFlags& flags,
                                                                BackupList list);

}  // namespace eddy::tools
