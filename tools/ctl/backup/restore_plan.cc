#include "tools/ctl/backup/restore_plan.h"

#include <algorithm>
#include <filesystem>
#include <random>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "ring/machine.h"
#include "server/insight/verdict/bucket_names.h"
#include "tools/backup/create/backup_reports.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/backup/restore_records.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/data/occupied_buckets.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_api.h"
#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

std::string PathForAnyDirectory(const std::string& path) {
  std::error_code failed;
  const std::string absolute = std::filesystem::absolute(path, failed).string();
  return failed || path.contains("://") ? path : absolute;
}

// Without its targets.
insight::RestoreRecord RecordOfRestore(const RestoreFlags& flags, const RestoreSource& source) {
  using Mode = insight::RestoreRecord::Mode;
  const RestoreOptions& options = flags.options;
  CommandAgain command =
      source.Again().With("DIR", PathForAnyDirectory(flags.location.path)).With("--yes");
  if (!flags.location.key_file.empty())
    command.With("--key-file", PathForAnyDirectory(flags.location.key_file));
  for (const std::string_view name : kConnectionOptions) command.Without(std::string(name));
  command.Without("--continue-from").Without("--work-dir").Without("--json").Without("--quiet");
  const std::string moment = options.moment ? FormatUnixSecond(UnixSecondOf(*options.moment)) : "";
  const std::string work = PackWords(
      std::vector<std::string_view>{source.id(), moment, flags.bucket, flags.table, flags.as});
  // JSON readers keep 53 bits.
  std::uniform_int_distribution<uint64_t> runs(wire::kUnrecordedRun + 1, uint64_t{1} << 53);
  std::random_device random;
  return {.run = runs(random),
          .id = fmt::format("{:08x}", Hash64(work) >> 32),
          .mode = options.exact          ? Mode::kExact
                  : options.overwrite    ? Mode::kOverwrite
                  : options.over_deletes ? Mode::kOverDeletes
                                         : Mode::kMerge,
          .source = PathForAnyDirectory(source.path()),
          .moment = moment,
          .by = Somebody(),
          .command = command.Text()};
}

}  // namespace

Status RestorePlan::Make(const wire::NodeStatus& status, uint64_t from, WallTime now) {
  cluster_.SetMembers(status);
  SettingsScope scope{.bucket = flags_.bucket,
                      .keep = flags_.keep_settings,
                      .add = flags_.add_settings,
                      .needs_default = global_.user.empty() || global_.user == "default",
                      .replaces_functions = flags_.options.overwrite};
  Status read = cluster_.Read();
  if (!read) {
    const auto terms = AskTerms(global_);
    if (read.error().code != Code::kDenied || !terms || flags_.options.exact) return read;
    output_.Aside("This user may not see the cluster's settings, so only keys are restored.");
    cluster_.Assume(terms->buckets);
    scope.keep = true;
  }
  record_ = RecordOfRestore(flags_, source_);
  const insight::Restores restores = RestoresIn(cluster_.current());
  buckets_now_ = BucketSettings(BucketPropertiesIn(cluster_.current()));
  continues_ = flags_.continue_from ||
               std::ranges::count(restores, record_.id, &insight::RestoreRecord::id) > 0;
  lost_ = LostBucketsIn(cluster_.current());
  backup_settings_ = source_.Settings(cluster_.current());
  buckets_then_ = BucketSettings(BucketPropertiesIn(backup_settings_));
  auto chosen =
      TableRestore::Choose(global_, flags_.copies_bucket() ? SettingValues() : backup_settings_,
                           {.table = flags_.table,
                            .as = flags_.table.empty() ? "" : flags_.as,
                            .bucket = flags_.bucket});
  if (!chosen) return std::unexpected(chosen.error());
  tables_.emplace(*std::move(chosen));
  // For a lost bucket, the report says what the backup lacks.
  if (tables_->tables().empty() && !lost_.losses.contains(flags_.bucket)) {
    if (Status known = source_.CheckBucket(backup_settings_); !known) return known;
  }
  if (!flags_.table.empty()) {
    if (Status checked = CheckCopyIsNotLost(); !checked) return checked;
    // One table needs no other setting than its parent bucket's.
    scope.bucket = tables_->tables().begin()->second.parent;
    scope.none = scope.bucket.empty();
  }
  if (flags_.copies_bucket()) {
    if (Status planned = PlanBucketCopy(&scope); !planned) return planned;
  }
  // Settings are named in JSON, so a bucket with any other name has the defaults.
  scope.keep = scope.keep || !IsUtf8(scope.bucket);
  is_origin_ = source_.IsOf(global_, status);
  const bool is_descendant =
      !is_origin_ && AskAncestors(global_, status).contains(source_.cluster_id());
  if (Status planned = cluster_.Plan(backup_settings_, scope, is_origin_, is_descendant); !planned)
    return planned;
  if (!read) tables_->RefuseAll("this user may not change the cluster's settings");
  tables_->Plan(cluster_.current(), cluster_.plan());
  if (Status planned = PlanRecord(status, from, now); !planned) return planned;
  return flags_.options.exact ? CheckExact() : CheckTableCopy(status);
}

Status RestorePlan::PlanRecord(const wire::NodeStatus& status, uint64_t from, WallTime now) {
  for (const wire::MemberStatus& member : CurrentMembers(status)) {
    if (member.weight > 0) machines_[member.region].emplace(ring::MachineOf(member.name));
  }
  record_.targets = Targets();
  record_.new_tables = tables_->missing();
  // The keys of an earlier run have aged since, or may have got the writes of a region that was
  // cut off.
  const bool begins_anew =
      flags_.options.exact && (flags_.options.shift_expiry || machines_.size() > 1);
  record_.token = begins_anew ? 0 : from;
  insight::RestoreRecord admitted = record_;
  replaced_ = RestoresIn(cluster_.current());
  insight::Restores restores = replaced_;
  if (Status free = insight::AdmitRestore(&admitted, now, &restores); !free) return free;
  first_token_ = admitted.token;
  std::erase_if(replaced_, [&](const insight::RestoreRecord& each) {
    return std::ranges::count(restores, each.run, &insight::RestoreRecord::run) > 0;
  });
  for (const insight::RestoreRecord& earlier : replaced_) {
    if (earlier.id != record_.id)
      output_.Aside(fmt::format("This takes the place of another: {}.",
                                insight::RestoreView::Of(earlier, now).Say()));
  }
  for (const insight::RestoreRecord& earlier : RestoresIn(backup_settings_)) {
    insight::RestoreTargets locked{.tables = earlier.new_tables};
    for (const auto& [bucket, key] : earlier.held_keys) locked.buckets.names.insert(bucket);
    is_half_restored_ |= SavedTargets().Overlaps(earlier.is_exact() ? earlier.targets : locked);
  }
  return {};
}

Status RestorePlan::CheckExact() const {
  const BucketChoice buckets = SavedTargets().buckets;
  const insight::LostBuckets lost = LostBucketsIn(backup_settings_);
  const bool was_lost =
      (buckets.is_inverted
           ? !lost.Names().empty()
           : std::ranges::any_of(buckets.names,
                                 [&](const std::string& name) { return lost.Contains(name); })) ||
      std::ranges::any_of(tables_->tables(), [&](const auto& named) {
        return lost.Contains(ListedParent(named.second.parent));
      });
  if (const auto& uncovered = source_.uncovered(); !uncovered.empty()) {
    return Fail(Code::kConflict,
                fmt::format("nothing was restored: this backup may lack keys of {}, which --exact "
                            "would delete. Restore the other buckets with --bucket, or use another "
                            "backup or --overwrite",
                            insight::SayBuckets(uncovered, uncovered.size())));
  }
  if (was_lost || source_.LacksMachines(buckets_then_) || source_.is_damaged()) {
    return Fail(Code::kConflict,
                "nothing was restored: this backup may lack keys, which --exact would delete. Use "
                "another backup, or --overwrite");
  }
  if (!is_half_restored_) return {};
  return Fail(
      Code::kConflict,
      "nothing was restored: at that moment, another restore of this data was half done. Choose "
      "another --backup or --at, or continue that restore if 'eddyctl status' shows it");
}

std::optional<uint8_t> RestorePlan::ReadQuorumOf(const std::string& bucket) const {
  if (!flags_.options.exact || IsOrderedBucket(bucket) || buckets_now_.Linearizable(bucket) ||
      buckets_now_.HasLog(bucket))
    return std::nullopt;
  const uint64_t own =
      buckets_now_.TextOf(bucket, "staleness").empty() ? buckets_now_.NumberOf(bucket, "r") : 1;
  size_t fewest = SIZE_MAX;
  for (const auto& [region, machines] : machines_) {
    const size_t replicas = std::min(machines.size(), buckets_now_.ReplicasIn(bucket, region));
    if (replicas > 0) fewest = std::min(fewest, replicas);
  }
  if (own == 0 || fewest == SIZE_MAX || own > fewest / 2) return std::nullopt;
  return static_cast<uint8_t>(fewest / 2 + 1);
}

insight::RestoreTargets RestorePlan::SavedTargets() const {
  insight::RestoreTargets saved = record_.targets;
  if (flags_.copies_bucket()) saved.buckets.names = {flags_.bucket};
  if (!flags_.table.empty()) saved.tables = {flags_.table};
  return saved;
}

insight::RestoreTargets RestorePlan::Targets() const {
  insight::RestoreTargets targets;
  for (const auto& [name, table] : tables_->tables()) targets.tables.insert(name);
  if (!flags_.table.empty()) return targets;
  const auto is_restored = [&](const std::string& bucket) {
    return !source_.time().LeavesOut(bucket) && !settings().Withholds(bucket);
  };
  std::vector<std::string> names = {flags_.copies_bucket() ? flags_.as : flags_.bucket};
  if (flags_.bucket.empty()) {
    targets.buckets.is_inverted = is_restored("");
    names = source_.time().BucketsWithHistory();
    for (const std::string& database : ColocatedDatabases()) names.push_back(database);
    for (const auto& [bucket, is_withheld] : settings().withheld) names.push_back(bucket);
  }
  for (const std::string& name : names) {
    if (is_restored(name) != targets.buckets.is_inverted) targets.buckets.names.insert(name);
  }
  return targets;
}

void RestorePlan::SayLimits() const {
  if (flags_.bucket == "redis") {
    output_.Note(
        "The bucket 'redis' is only database 0 of the Redis Cluster port. The other databases are "
        "the buckets redis:0 to redis:15: name one of those, or leave out --bucket to restore "
        "all.");
  }
  if (const auto& uncovered = source_.uncovered(); !uncovered.empty()) {
    output_.Aside(
        fmt::format("WARNING: {} {}, so only what the remaining replicas held is restored.",
                    flags_.id.empty() ? "no backup covers" : "this backup does not cover",
                    insight::SayBuckets(uncovered, uncovered.size())));
  }
  const insight::RestoreTargets saved = SavedTargets();
  for (const insight::RestoreRecord& earlier : RestoresIn(backup_settings_)) {
    if (!earlier.targets.Overlaps(saved)) continue;
    output_.Aside(
        fmt::format("WARNING: at that moment, another restore of {} was unfinished, so the backup "
                    "has only a part of its work.",
                    earlier.targets.Say()));
  }
  if (!flags_.options.exact || !flags_.table.empty() || flags_.copies_bucket()) return;
  insight::RestoreTargets others;
  for (const auto& [name, table] : TablesIn(cluster_.current())) {
    const bool is_in_bucket = flags_.bucket.empty() || flags_.bucket == ListedParent(table.parent);
    if (is_in_bucket && !saved.tables.contains(name)) others.tables.insert(name);
  }
  if (!others.tables.empty()) output_.Aside(fmt::format("This does not change {}.", others.Say()));
}

Status RestorePlan::CheckTableCopy(const wire::NodeStatus& status) {
  const std::string& copy = flags_.as;
  if (flags_.table.empty() || copy == flags_.table || continues_ ||
      !tables_->tables().contains(copy) || !TablesIn(cluster_.current()).contains(copy)) {
    return {};
  }
  bool has_items = false;
  const auto note_item = [&](std::string_view) {
    has_items = true;
    return false;
  };
  TableApi api(global_, status);
  const Status scanned = api.ForEachItem("Scan", {{"TableName", copy}, {"Limit", 100}}, note_item);
  if (scanned && !has_items) return {};
  // A user may be allowed to restore a table and not to read it.
  const std::string state = fmt::format("table {} {} items", copy, has_items ? "has" : "may have");
  if (flags_.at && !flags_.options.overwrite) {
    return Fail(Code::kConflict,
                fmt::format("nothing was restored: {}. Choose another name, or restore over "
                            "them: {}",
                            state, source_.Again().With("--overwrite").Text()));
  }
  copy_losses_.push_back(
      fmt::format("The {}. This merges table {} into it, which can replace items, and delete "
                  "those that are deleted in the backup.",
                  state, flags_.table));
  return {};
}

Status RestorePlan::PlanBucketCopy(SettingsScope* scope) {
  const std::string& copy = flags_.as;
  if (lost_.Contains(copy)) {
    return Fail(
        Code::kConflict,
        fmt::format("nothing was restored: bucket {} is marked as lost. Choose another name, or "
                    "first run 'eddyctl cluster accept-loss'",
                    Quoted(copy)));
  }
  if (!flags_.options.overwrite && !continues_ && !cluster_.HasLockedKeys(copy)) {
    const auto occupied = OccupiedBuckets(global_, {copy});
    if (!occupied) return std::unexpected(occupied.error());
    if (!occupied->empty()) {
      return Fail(Code::kConflict,
                  fmt::format("nothing was restored: bucket {} has keys. Choose another name, or "
                              "restore over them: {}",
                              Quoted(copy), source_.Again().With("--overwrite").Text()));
    }
  }
  for (const auto& [name, table] : TablesIn(backup_settings_)) {
    if (table.parent != flags_.bucket) continue;
    output_.Aside(
        fmt::format("Table {} is not copied with its bucket: use --table and --as.", name));
  }
  // A database keeps its log, because its clients rely on that.
  if (buckets_now_.HasLog(copy) && !buckets_then_.HasLog(flags_.bucket)) {
    scope->keep = true;
    if (!buckets_then_.LastWriterWins(flags_.bucket) &&
        !buckets_then_.Linearizable(flags_.bucket)) {
      copy_losses_.push_back(
          fmt::format("Database {} has a replicated log, so the copy keeps only the latest sibling "
                      "of each key.",
                      Quoted(copy)));
    }
  }
  CopyBucketProperties(flags_.bucket, copy, &backup_settings_);
  buckets_then_ = BucketSettings(BucketPropertiesIn(backup_settings_));
  scope->bucket = copy;
  // A bucket that the operator has prepared stays as it is, and all databases inherit from redis.
  scope->keep |= copy == "redis" || BucketPropertiesIn(cluster_.current()).contains(copy);
  return {};
}

// No backup would cover the new table, so no restore could reopen its bucket.
Status RestorePlan::CheckCopyIsNotLost() const {
  const auto& [name, table] = *tables_->tables().begin();
  const std::string parent(ListedParent(table.parent));
  if (name == flags_.table || !lost_.Contains(parent) ||
      TablesIn(cluster_.current()).contains(name)) {
    return {};
  }
  // A restore of everything reopens nothing with --at, and the backup of that time may be old.
  CommandAgain again = flags_.at ? CommandAgain(flags_.verb) : source_.Again();
  again.Without("--at").Without("--table").Without("--as");
  again.Without("--overwrite").Without("--over-deletes");
  return Fail(
      Code::kConflict,
      fmt::format(
          "nothing was restored: table {} would be in bucket {}, which has lost data. "
          "First accept the loss with 'eddyctl cluster accept-loss', or restore the lost data: {}",
          name, Quoted(parent), again.Text()));
}

std::optional<ExitCode> RestorePlan::Explain() const {
  const SettingsPlan& plan = cluster_.plan();
  const bool refuses = !plan.weakened.empty() && !flags_.keep_settings;
  if (!refuses) SayList("These settings are restored from the backup:", plan.added);
  SayList("These settings differ from the backup, and stay as they are:", plan.differences);
  if (plan.stays_open) {
    output_.Aside(
        "WARNING: the backup restricts clients that do not log in as a user, and this cluster "
        "does not: anybody who can reach it can read the restored keys.");
  }
  for (const std::string& bucket : plan.unrestricted) {
    output_.Aside(fmt::format(
        "WARNING: the backup restricts {} to {}. This cluster has no named regions, so all its "
        "nodes may store those keys.",
        BucketInWords(bucket), RegionsInBackup(bucket)));
  }
  for (const auto& [bucket, is_withheld] : plan.withheld) {
    if (!is_withheld) continue;
    output_.Aside(fmt::format(
        "The backup restricts {} to {}, and this cluster would store it elsewhere, so its keys "
        "are not restored. Restore them into a cluster that has one of those regions.",
        BucketInWords(bucket), RegionsInBackup(bucket)));
  }
  if (plan.can_add && !flags_.keep_settings) {
    output_.Aside(fmt::format("To add what is only in the backup: {}",
                              source_.Again().Without("--plan").With("--add-settings").Text()));
  }
  if (refuses) return RefuseWeakening(plan.weakened.front());
  SayLimits();
  return SayTables();
}

std::optional<ExitCode> RestorePlan::AskConsent(const std::vector<std::string>& losses) const {
  const SettingsPlan& plan = cluster_.plan();
  if (flags_.plan) return ShowPlan(losses);
  std::vector<std::string> all = copy_losses_;
  if (!plan.readmitted.empty()) {
    all.push_back(fmt::format(
        "This gives access to {}, with the passwords of the backup, although that access may "
        "have been revoked on purpose.",
        Listed(plan.readmitted)));
  }
  all.insert(all.end(), losses.begin(), losses.end());
  if (flags_.yes && flags_.options.exact) {
    for (const std::string& loss : all) output_.Note(loss);
  }
  return ConfirmLosses(output_, flags_.yes, all, "--plan to preview");
}

std::optional<ExitCode> RestorePlan::ApplyBeforeKeys() {
  if (Status applied = cluster_.ApplyBeforeKeys(); !applied) {
    return output_.Fail(
        {applied.error().code,
         "no keys were restored, because the settings were not: " + applied.error().text},
        ExitCodeOf(applied.error().code), {"To restore only the keys: " + KeysOnly()});
  }
  return std::nullopt;
}

Result<RestoredLosses> RestorePlan::ReopenLostBuckets(bool has_withheld_keys,
                                                      const UnfilledKeys& unfilled) const {
  // A lost bucket, or one of its tables, may have been left out for lack of a history.
  if (flags_.copies_bucket() || flags_.rewinds_some()) return RestoredLosses();
  const bool is_one_table = !flags_.table.empty();
  if (lost_.losses.empty() || (is_one_table && tables_->tables().empty())) return RestoredLosses();
  const std::string_view bucket = is_one_table
                                      ? ListedParent(tables_->tables().begin()->second.parent)
                                      : std::string_view(flags_.bucket);
  RestoredLosses losses =
      JudgeRestoredLosses({.cluster = cluster_.current(),
                           .backup = backup_settings_,
                           .unfilled = unfilled,
                           .bucket = std::string(bucket),
                           .is_one_table = is_one_table,
                           .tables = tables_->Names(),
                           .withholding = has_withheld_keys ? &settings() : nullptr});
  if (Status reopened = ReopenBuckets(global_, losses.reopened); !reopened) {
    return Fail(
        reopened.error().code,
        "the keys are restored, but the lost buckets are not reopened: " + reopened.error().text);
  }
  return losses;
}

Status RestorePlan::BeginRebuilds(bool are_keys_complete) {
  return are_keys_complete ? tables_->BeginRebuilds() : Status();
}

// These settings come last, so that the same user can repeat an incomplete restore.
Status RestorePlan::ApplyAfterKeys(bool are_keys_complete, const nlohmann::ordered_json& also) {
  if (are_keys_complete) return cluster_.ApplyAfterKeys(also);
  if (settings().after_keys.empty()) return {};
  return Fail(Code::kUnavailable, "they follow when all keys are restored");
}

std::string RestorePlan::BucketInWords(const std::string& bucket) {
  return bucket.empty() ? "every bucket without properties" : "bucket " + Quoted(bucket);
}

std::string RestorePlan::RegionsInBackup(const std::string& bucket) const {
  return "regions=" + buckets_then_.TextOf(bucket, "regions");
}

std::string RestorePlan::KeysOnly() const {
  return source_.Again().Without("--add-settings").With("--keep-settings").Text();
}

void RestorePlan::SayList(std::string_view heading, const std::vector<std::string>& lines) const {
  if (lines.empty()) return;
  output_.Aside(heading);
  const size_t shown =
      flags_.plan ? lines.size() : std::min<size_t>(lines.size(), kRestoreShownMax);
  for (size_t i = 0; i < shown; ++i) output_.Aside("  " + lines[i]);
  if (shown < lines.size()) {
    output_.Aside(fmt::format("  ... and {} more; --plan lists all", lines.size() - shown));
  }
}

std::optional<ExitCode> RestorePlan::SayTables() const {
  for (const TableRestore::Refusal& refusal : tables_->refused()) {
    std::string text = output_.Typed(
        fmt::format("table {} is not restored, because {}", refusal.table, refusal.why));
    if (refusal.needs_other_name) {
      text +=
          ". To restore it under another name: " + source_.Again()
                                                       .Without("--bucket")
                                                       .With("--table", refusal.table)
                                                       .With("--as", refusal.table + "-restored")
                                                       .Text();
    }
    if (!flags_.table.empty()) return output_.Fail({Code::kConflict, text});
    output_.Aside("WARNING: " + text);
  }
  SayList("These tables are restored:", tables_->Names());
  for (const std::string& warning : tables_->warnings()) output_.Aside(warning);
  return std::nullopt;
}

ExitCode RestorePlan::RefuseWeakening(const std::string& bucket) const {
  const std::string remedy =
      bucket.empty() ? "restore into a new cluster, or one bucket at a time with --bucket"
                     : fmt::format(
                           "restore into a new cluster, or move the keys that it has here to "
                           "another bucket first; 'eddyctl keys --bucket={}' lists them",
                           ShellQuoted(bucket));
  return output_.Fail(
      {Code::kConflict,
       fmt::format("nothing was restored: {} linearizable in the backup and eventually "
                   "consistent here; {}",
                   bucket.empty() ? "buckets without properties of their own are"
                                  : fmt::format("bucket {} is", Quoted(bucket)),
                   remedy)},
      ExitCode::kRefused, {"To accept eventual consistency: " + KeysOnly()});
}

ExitCode RestorePlan::ShowPlan(const std::vector<std::string>& losses) const {
  for (const std::string& loss : copy_losses_) output_.Aside(loss);
  for (const std::string& loss : losses) output_.Aside(loss);
  const SettingsPlan& plan = cluster_.plan();
  if (output_.json()) {
    nlohmann::ordered_json object = {{"path", source_.path()},
                                     {"settings_restored", plan.added},
                                     {"settings_differ", plan.differences},
                                     {"tables", tables_->Names()},
                                     {"warnings", tables_->warnings()},
                                     {"overwrites", losses}};
    for (const std::string& loss : copy_losses_) object["warnings"].push_back(loss);
    object["uncovered_buckets"] = source_.uncovered();
    for (const RestoreSource::Earlier& each : source_.earlier())
      object["earlier_backups"].push_back({{"path", each.backup.path}, {"buckets", each.buckets}});
    if (flags_.at) object["at"] = FormatUnixSecond(*flags_.at);
    if (flags_.at) object["left_out"] = source_.time().left_out();
    output_.Json(object);
  } else {
    output_.Line(fmt::format("{} would be restored; nothing was changed", source_.path()));
  }
  return ExitCode::kOk;
}

}  // namespace eddy::tools
