// Sums up the nodes' answers to undo.show for the manifest of a backup. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/backup/backup_history.h"
#include "tools/backup/bucket_settings.h"

namespace eddy::tools {

struct ShownHistory {
  std::string name;               // of the member
  std::string region;             // as layouts store it
  nlohmann::ordered_json answer;  // null if the member is not in the backup
};

// kCorruption if an answer is malformed.
[[nodiscard]] Result<BackupHistory> SummarizeHistory(uint64_t tick,
                                                     const std::vector<ShownHistory>& members,
                                                     const BucketSettings& settings);

}  // namespace eddy::tools
