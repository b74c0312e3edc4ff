// The cluster-wide settings during a restore: asks the cluster what it has, plans what to add
// (tools/backup/restore/restore_settings.h), and has the members decide that. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

class ClusterRestore {
 public:
  // `source` names the backup in the history of the settings. That is how a restore recognises a
  // cluster that was new when an interrupted restore of the same backup began.
  ClusterRestore(const GlobalOptions& global, const std::string& source);

  // What the cluster has now. kDenied if the user may not see that.
  [[nodiscard]] Status Read();
  const SettingValues& current() const { return target_.settings; }
  // Whether the cluster has marked or noted a loss since this version of its settings.
  bool HasHadLossSince(uint64_t version) const;
  // Whether a restore has locked keys of the bucket, or of any if the name is empty.
  bool HasLockedKeys(const std::string& bucket) const;
  // Instead of Read, for a user who may only see the buckets.
  void Assume(const BucketSettings& buckets);

  void SetMembers(const wire::NodeStatus& status);

  // `is_origin`: the backup was made of this very cluster. `is_descendant`: the cluster was
  // restored from that one before.
  [[nodiscard]] Status Plan(const SettingValues& backup, const SettingsScope& scope, bool is_origin,
                            bool is_descendant);
  const SettingsPlan& plan() const { return plan_; }

  // Each returns when every member that answers uses the new settings. If the nodes refuse the
  // bucket properties, ApplyBeforeKeys still restores the users and functions before it fails.
  [[nodiscard]] Status ApplyBeforeKeys();
  // `also`: changes that go with the last ones, after which this user may be locked out.
  [[nodiscard]] Status ApplyAfterKeys(const nlohmann::ordered_json& also);

 private:
  [[nodiscard]] Result<bool> IsNew() const;
  [[nodiscard]] Status Apply(const SettingValues& values, const std::string& by,
                             const nlohmann::ordered_json* also = nullptr);

  const GlobalOptions& global_;
  const std::string unfinished_;  // the author of the changes before the keys
  RestoreTarget target_;
  std::map<std::string, uint64_t> versions_;  // of the cluster's settings, by name
  bool resumes_ = false;
  SettingsPlan plan_;
};

}  // namespace eddy::tools
