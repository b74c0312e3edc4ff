// `eddyctl backup run`: rounds that each create a backup and thin out the old ones
// (docs/internals/decisions/continuous-backup.md). It keeps no state outside the destination.
#pragma once

#include <chrono>
#include <cstddef>

#include "tools/backup/create/backup_creation.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

struct BackupServiceOptions {
  CreationOptions creation;
  std::chrono::milliseconds every = std::chrono::minutes(5);
  std::chrono::milliseconds verify_every = std::chrono::hours(24);
  size_t keep = 12;
  KeptPeriods periods{.hours = 24, .days = 7};
  bool adopts = false;  // as in Thinning
};

// Runs until SIGINT or SIGTERM. It fails only if its first round shows a mistake of the operator.
ExitCode RunBackupService(const GlobalOptions& global, BackupServiceOptions options);

}  // namespace eddy::tools
