// What a restore changes besides keys: settings, tables and the list of lost buckets. Make comes
// first, and nothing changes before ApplyBeforeKeys. One thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/insight/settings/restores.h"
#include "tools/ctl/backup/restore_cluster.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/backup/restore_source.h"
#include "tools/ctl/backup/restored_losses.h"
#include "tools/tables/table_restore.h"

namespace eddy::tools {

class RestorePlan {
 public:
  // Borrows all three. Requires that `source` is open.
  RestorePlan(const GlobalOptions& global, const RestoreFlags& flags, RestoreSource* source)
      : global_(global),
        output_(global.output),
        flags_(flags),
        source_(*source),
        cluster_(global, source->id()) {}

  // `from`: the token of --continue-from. kConflict if an unfinished restore is in the way.
  [[nodiscard]] Status Make(const wire::NodeStatus& status, uint64_t from, WallTime now);

  // These return an exit code if the restore must end. `losses` is what --overwrite would undo.
  std::optional<ExitCode> Explain() const;
  std::optional<ExitCode> AskConsent(const std::vector<std::string>& losses) const;
  std::optional<ExitCode> ApplyBeforeKeys();
  [[nodiscard]] Status CreateTables() { return tables_->CreateMissing(); }

  // Requires that all keys of the lost partitions are restored, except for withheld and unfilled
  // ones.
  [[nodiscard]] Result<RestoredLosses> ReopenLostBuckets(bool has_withheld_keys,
                                                         const UnfilledKeys& unfilled) const;
  // Unless the keys are complete, these only say what is left to do.
  [[nodiscard]] Status BeginRebuilds(bool are_keys_complete);
  [[nodiscard]] Status ApplyAfterKeys(bool are_keys_complete, const nlohmann::ordered_json& also);

  // What the cluster is to record, and the token at which it would let the restore begin.
  const insight::RestoreRecord& record() const { return record_; }
  uint64_t first_token() const { return first_token_; }
  // The unfinished restores whose place it takes.
  const insight::Restores& replaced() const { return replaced_; }
  // Whether the backup was made of this very cluster.
  bool is_origin() const { return is_origin_; }
  bool continues() const { return continues_; }
  bool has_had_loss() const { return cluster_.HasHadLossSince(source_.settings_version()); }
  // Whether a restore had locked some of the chosen data at the backup's moment.
  bool is_half_restored() const { return is_half_restored_; }
  // For reads that must not rely on one replica, which may have missed the mistake.
  std::optional<uint8_t> ReadQuorumOf(const std::string& bucket) const;
  const SettingsPlan& settings() const { return cluster_.plan(); }
  const TableRestore& tables() const { return *tables_; }
  const insight::LostBuckets& lost() const { return lost_; }
  // As they were at the time of the backup.
  const BucketSettings& buckets_then() const { return buckets_then_; }

 private:
  static std::string BucketInWords(const std::string& bucket);
  std::string RegionsInBackup(const std::string& bucket) const;
  // For --bucket with --as: plans the properties of the copy in place of the original's.
  Status PlanBucketCopy(SettingsScope* scope);
  Status CheckCopyIsNotLost() const;
  Status CheckExact() const;
  insight::RestoreTargets Targets() const;
  // The same under their names in the backup.
  insight::RestoreTargets SavedTargets() const;
  Status PlanRecord(const wire::NodeStatus& status, uint64_t from, WallTime now);
  // Says what the restore does not cover, although the operator may expect it.
  void SayLimits() const;
  // For --table with --as: refuses a target that has items, or notes what is at stake in it.
  Status CheckTableCopy(const wire::NodeStatus& status);
  std::string KeysOnly() const;
  void SayList(std::string_view heading, const std::vector<std::string>& lines) const;
  std::optional<ExitCode> SayTables() const;
  ExitCode RefuseWeakening(const std::string& bucket) const;
  ExitCode ShowPlan(const std::vector<std::string>& losses) const;

  const GlobalOptions& global_;
  const Output& output_;
  const RestoreFlags& flags_;
  RestoreSource& source_;
  ClusterRestore cluster_;
  std::optional<TableRestore> tables_;
  insight::LostBuckets lost_;
  SettingValues backup_settings_;
  BucketSettings buckets_then_;
  std::vector<std::string> copy_losses_;
  insight::RestoreRecord record_;
  uint64_t first_token_ = 0;
  insight::Restores replaced_;
  bool is_origin_ = false;
  bool is_half_restored_ = false;
  BucketSettings buckets_now_;
  std::map<std::string, std::set<std::string>> machines_;  // that hold data, by region
  bool continues_ = false;                                 // an earlier run has begun the same work
};

}  // namespace eddy::tools
