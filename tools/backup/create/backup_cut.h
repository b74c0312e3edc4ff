// Has all nodes take checkpoints that can be rewound to one tick, so that a backup shows a single
// moment without pausing anything. One thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "client/address.h"
#include "ring/layout.h"
#include "tools/backup/backup_history.h"
#include "tools/backup/bucket_settings.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

struct BackupCut {
  std::string id;
  bool supersede = false;
  std::vector<wire::MemberStatus> members;
  std::vector<wire::MemberStatus> left_out;
  std::vector<ring::Layout> layouts = {};  // the live ones, if they are known
  Duration patience = {};                  // for a node that writes its memory to disk

  std::vector<client::Address> Addresses() const;
};

// Afterwards backup.begin with the same id lists those checkpoints. After an error, the caller must
// release the backup.
[[nodiscard]] Result<BackupHistory> TakeCheckpoints(const GlobalOptions& global,
                                                    const BackupCut& cut,
                                                    const BucketSettings& settings,
                                                    std::string* failed_node);

}  // namespace eddy::tools
