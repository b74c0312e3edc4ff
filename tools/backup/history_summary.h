// Sums up the nodes' answers to undo.show for the manifest of a backup. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "ring/layout.h"
#include "tools/backup/backup_history.h"
#include "tools/backup/bucket_settings.h"

namespace eddy::tools {

struct ShownHistory {
  std::string name;               // of the member
  std::string region;             // as layouts store it
  nlohmann::ordered_json answer;  // null if the member is not in the backup
  NodeId id = {};
};

// `layouts`: the live ones, if they are known. kCorruption if an answer is malformed.
[[nodiscard]] Result<BackupHistory> SummarizeHistory(uint64_t tick,
                                                     const std::vector<ShownHistory>& members,
                                                     const BucketSettings& settings,
                                                     std::span<const ring::Layout> layouts = {});
// Corrects the windows by the answer to cluster.recovery, which knows when members joined and left.
// It counts on all running members, so it can only shorten those of a backup that lacks some.
void ApplyLiveWindows(const nlohmann::ordered_json& answer, bool has_all_members,
                      BackupHistory* history);

}  // namespace eddy::tools
