// Has all nodes take the checkpoints of a backup while no transaction or script is running, so that
// the backup has each of them whole or not at all (node/commands/transactions/transaction_pause.h).
// One thread.
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "client/address.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

struct BackupCut {
  std::string id;
  bool supersede = false;
  std::vector<client::Address> nodes;
};

// Afterwards backup.begin with the same id gives those checkpoints, or takes one where none is.
// The error says why a
// transaction may be in them only in part; the backup can be made nevertheless.
[[nodiscard]] Status TakeCheckpoints(const GlobalOptions& global, const BackupCut& cut);

}  // namespace eddy::tools
