// Which lost buckets a complete restore reopens (server/insight/settings/lost_buckets.h). It
// reopens only those that the backup covers, because the others would lack keys without anybody's
// consent. Pure.
#pragma once

#include <string>
#include <vector>

#include "tools/backup/restore/restore.h"
#include "tools/backup/restore/restore_settings.h"

namespace eddy::tools {

struct RestoredScope {
  const SettingValues& cluster;  // before the restore
  const SettingValues& backup;
  const UnfilledKeys& unfilled;
  std::string bucket;  // empty: all; for one table, its listed parent
  bool is_one_table = false;
  std::vector<std::string> tables;            // that were restored, by their names in the cluster
  const SettingsPlan* withholding = nullptr;  // null: no key was withheld
};

struct RestoredLosses {
  std::vector<std::string> reopened;
  std::vector<std::string> still_lost;  // within the scope
  std::vector<std::string> reasons;     // for those, one sentence each
};

RestoredLosses JudgeRestoredLosses(const RestoredScope& scope);

}  // namespace eddy::tools
