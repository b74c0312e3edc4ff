// backup restore: the records of a backup joined with what a cluster holds
// (tools/backup/restore.h).
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "base/ordered_bucket.h"
#include "base/text.h"
#include "ring/machine.h"
#include "server/insight/cluster_verdict.h"
#include "storage/identity.h"
#include "storage/key.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/wal/rocks_log_check.h"
#include "tools/backup/backup_check.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/copied_directories.h"
#include "tools/backup/restore.h"
#include "tools/backup/restore_settings.h"
#include "tools/ctl/backup/restore_cluster.h"
#include "tools/ctl/backup/restored_losses.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/command_again.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"
#include "tools/tables/hidden_names.h"
#include "tools/tables/table_restore.h"

namespace eddy::tools {

namespace {

using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

constexpr uint64_t kRestoreMiB = uint64_t{1} << 20;
constexpr uint64_t kShownMax = 100;

struct RestoreRun {
  BackupLocation location;
  std::string id;
  std::string bucket;  // empty: all
  std::string table;   // not empty: nothing else
  std::string table_as;
  std::optional<std::string> continue_from;
  uint64_t rate = 0;  // records a second; 0: as fast as can be
  bool another_cluster = false;
  bool despite_damage = false;
  bool unverified = false;
  bool keep_settings = false;
  bool add_settings = false;
  bool plan = false;
  bool yes = false;
  RestoreOptions options;
  Verb verb;
};

bool RestoreShowsProgress(const Output& output) {
  return output.err_is_terminal() && !output.quiet() && !output.json();
}

uint64_t RecordsAllowed(uint64_t rate, Clock::duration elapsed) {
  if (rate == 0) return std::numeric_limits<uint64_t>::max();
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count();
  return 1 + rate * static_cast<uint64_t>(ms) / 1000;
}

// Sixteen hexadecimal digits.
Result<uint64_t> TokenFrom(const std::string& text) {
  uint64_t high = 0;
  uint64_t token = 0;
  if (text.size() == 16 && IdFromHex(std::string(16, '0') + text, &high, &token)) return token;
  return Fail(
      Code::kInvalidArgument,
      fmt::format(
          "--continue-from takes the 16-digit token that an earlier restore printed, not {}",
          Quoted(text)));
}

std::string TokenText(const std::string& key) {
  return fmt::format("{:016x}", storage::TokenOfKey(key));
}

class RestoreWork {
 public:
  RestoreWork(const GlobalOptions& global, RestoreRun run)
      : global_(global), output_(global.output), run_(std::move(run)) {
    run_.options.deadline = global.timeout;
    run_.options.over_deletes |= run_.options.overwrite;
    run_.options.name_of = [this](const std::string& key) { return NameOf(key); };
    run_.options.bucket_for = [this](std::string_view bucket) {
      const std::string* const moved = tables_->BucketFor(bucket);
      return moved != nullptr ? *moved : std::string(bucket);
    };
  }

  ExitCode Run() {
    if (Status found = FindStartAndSource(); !found)
      return output_.FailOutsideCluster(found.error());
    if (Status ready = ReachCluster(); !ready) return output_.Fail(ready.error());
    CatchInterrupt();
    if (local_ && (!run_.unverified || local_->is_copy())) {
      if (const auto failed = CheckFirst()) return *failed;
    }
    if (Status opened = OpenReader(); !opened) return output_.Fail(opened.error());
    if (Status chosen = CheckOtherClusters(); !chosen) return output_.Fail(chosen.error());
    if (Status planned = PlanCluster(); !planned) return output_.Fail(planned.error());
    if (const auto ended = PrepareCluster()) return *ended;
    Send(run_.options);
    if (complete_ && counts_.failed == 0 && !LacksMachines()) {
      if (Status reopened = ReopenLostBuckets(); !reopened) {
        return output_.Fail({reopened.error().code,
                             "the keys are restored, but the lost buckets are not reopened: " +
                                 reopened.error().text},
                            ExitCode::kPartial);
      }
    }
    if (complete_ && counts_.failed == counts_.refused) {
      const Clock::time_point began = Clock::now();
      indexes_left_ = tables_->RebuildIndexes();
      elapsed_ += Clock::now() - began;
    } else if (tables_->has_live_indexes()) {
      indexes_left_ =
          Fail(Code::kUnavailable, "the indexes lack restored items until the restore is complete");
    }
    // Until then the restore can be repeated by the same user.
    if (complete_ && counts_.failed == counts_.refused) {
      settings_left_ = cluster_restore_->ApplyAfterKeys();
    } else if (!cluster_restore_->plan().after_keys.empty()) {
      settings_left_ = Fail(Code::kUnavailable, "they follow when all keys are restored");
    }
    return Report();
  }

 private:
  Status FindStartAndSource() {
    if (run_.continue_from) {
      const auto token = TokenFrom(*run_.continue_from);
      if (!token) return std::unexpected(token.error());
      from_ = storage::FirstKeyOf(*token);
    } else {
      from_ = storage::FirstKeyOf(0);
    }
    return FindSource();
  }

  Status ReopenLostBuckets() {
    const bool is_one_table = !run_.table.empty();
    if (run_.options.lost.losses.empty() || (is_one_table && tables_->tables().empty())) return {};
    const std::string_view bucket = is_one_table
                                        ? ListedParent(tables_->tables().begin()->second.parent)
                                        : std::string_view(run_.bucket);
    losses_ = JudgeRestoredLosses({.cluster = cluster_restore_->current(),
                                   .backup = backup_settings_,
                                   .bucket = std::string(bucket),
                                   .is_one_table = is_one_table,
                                   .tables = tables_->Names()});
    return ReopenBuckets(global_, losses_.reopened);
  }

  void SayLosses() const {
    if (!losses_.reopened.empty()) {
      output_.Aside(fmt::format(
          "Reopened {}. What was written to the lost partitions after this backup is gone.",
          insight::SayBuckets(losses_.reopened, losses_.reopened.size())));
    }
    if (losses_.still_lost.empty()) return;
    for (const std::string& reason : losses_.reasons) output_.Aside(reason);
    if (!last_before_loss_.empty()) {
      output_.Aside("To restore the last backup from before the loss: " +
                    CommandAgain(run_.verb).With("--backup", last_before_loss_).Text());
    }
    output_.Aside("'eddyctl doctor' says how to continue without the lost keys.");
  }

  Status ReachCluster() {
    auto client = OpenClient(global_, Routing::kReplicas, run_.options.window + 1);
    if (!client) return std::unexpected(client.error());
    client_ = std::move(*client);
    // Before anything is read: where nobody answers, one clear error and not one a record.
    const auto status = client_->Status();
    if (!status) return std::unexpected(status.error());
    if (status->cluster != cluster_ && !run_.another_cluster) {
      return Fail(Code::kWrongCluster,
                  fmt::format("the backup is of cluster {}, but this is cluster {}: if that is "
                              "intended, pass --another-cluster",
                              cluster_, status->cluster));
    }
    is_origin_ = std::ranges::any_of(status->members, [&](const wire::MemberStatus& member) {
      return std::ranges::find(directories_, member.id, &CopiedDirectory::node) !=
             directories_.end();
    });
    // Every member may have been replaced since the backup.
    if (!is_origin_ && manifest_ && manifest_->identity != Digest()) {
      is_origin_ = manifest_->identity == AskClusterIdentity(global_, *status);
    }
    status_ = *status;
    return {};
  }

  // A cluster that has come back empty goes on making backups, so the newest is not always meant.
  Status CheckOtherClusters() {
    if (others_.empty()) return {};
    const BackupManifest& other = *others_.front().manifest;
    const std::string advice =
        fmt::format("the last backup of an earlier cluster (id {}) is {}. To restore that one: {}",
                    others_.front().cluster_id, other.id,
                    CommandAgain(run_.verb).With("--backup", other.id).Text());
    const bool is_empty = !run_.continue_from && !reader_->Next();
    if (is_empty) {
      return Fail(Code::kConflict,
                  fmt::format("nothing was restored: the newest backup, {}, has no keys, and {}",
                              manifest_->id, advice));
    }
    reader_->Seek(from_);
    output_.Aside(
        fmt::format("This restores the newest backup, {}, but {}", manifest_->id, advice));
    return {};
  }

  // A backup, or copies of the nodes' data directories where there is none.
  Status FindSource() {
    auto place = OpenBackupPlace(run_.location);
    if (!place) return std::unexpected(place.error());
    place_ = std::move(*place);
    const auto list = place_->List();
    if (!list) return std::unexpected(list.error());
    auto found = ChooseBackup(run_.location, *list, run_.id);
    if (!found) {
      // The files of a backup that is damaged or was interrupted are no copies.
      if (!list->backups.empty() || !list->partials.empty()) {
        return std::unexpected(found.error());
      }
      const auto copies = FindCopies(run_.location.path);
      if (copies) return TakeCopies(*copies);
      // Where there is nothing of either, a backup is what was looked for.
      const bool none = copies.error().code == Code::kInvalidArgument;
      return std::unexpected(none ? found.error() : copies.error());
    }
    auto local = place_->Open(*found);
    if (!local) return std::unexpected(local.error());
    local_ = std::move(*local);
    path_ = found->path;
    manifest_ = std::move(*found->manifest);
    cluster_ = manifest_->cluster;
    if (run_.id.empty()) others_ = LastBackupsOfOtherClusters(*list, found->cluster_id);
    missing_ = manifest_->without;
    if (std::erase(missing_, kLostReplicas) > 0) {
      for (const FoundBackup& other : list->backups) {
        if (other.manifest && other.cluster_id == found->cluster_id &&
            other.manifest->id < manifest_->id && other.manifest->complete()) {
          last_before_loss_ = other.manifest->id;
        }
      }
      output_.Aside(
          "WARNING: this backup was made after a loss of replicas, and lacks their keys.");
    }
    for (const BackupNode& node : manifest_->nodes) {
      directories_.push_back(
          {.path = local_->directory() + "/" + node.name, .name = node.name, .node = node.id});
    }
    std::error_code ignored;
    const std::string buckets = local_->directory() + "/" + kBucketsFileName;
    if (!std::filesystem::exists(buckets, ignored)) return {};
    const auto text = ReadWholeFile(buckets, kManifestBytesMax);
    if (!text) return std::unexpected(text.error());
    auto settings = BucketSettings::Decode(*text);
    if (settings) {
      buckets_ = std::move(*settings);
    } else if (!run_.despite_damage) {
      return Fail(
          settings.error().code,
          fmt::format("{}: {}; with --despite-damage, this cluster's settings are used instead",
                      path_, settings.error().text));
    }
    return {};
  }

  Status TakeCopies(const CopiedCluster& copies) {
    path_ = run_.location.path;
    cluster_ = copies.cluster;
    directories_ = copies.directories;
    missing_ = copies.missing;
    std::vector<std::string> names;
    for (const CopiedDirectory& copy : directories_) names.push_back(copy.name);
    output_.Note(fmt::format(
        "{} holds no backup, but copies of the data directories of {}; restoring from those.",
        path_, fmt::join(names, ", ")));
    if (!copies.missing.empty()) {
      output_.Aside(fmt::format("There is no copy of {}: data that only {} held is missing.",
                                fmt::join(copies.missing, ", "),
                                copies.missing.size() == 1 ? "it" : "they"));
    }
    for (const CopiedDirectory& copy : directories_) {
      const auto rotted = storage::LogsHaveRotted(copy.path);
      if (rotted && !*rotted) continue;
      ++damaged_parts_;
      output_.Aside(fmt::format(
          "BAD: {}: its write-ahead log is damaged: its last writes may be missing", copy.name));
    }
    return {};
  }

  // Where the settings were never changed at run time, they were in the nodes' configuration.
  SettingValues SettingsOfBackup() {
    if (stored_.version > 0) return stored_.values;
    SettingValues settings;
    if (buckets_.known()) {
      SetBucketProperties(buckets_.OwnProperties(), &settings);
      return settings;
    }
    // Copies and the first backups lack the configuration; the records show only the consistency.
    output_.Note(
        fmt::format("Bucket properties that were set in configuration files are not in {}, so this "
                    "cluster's are used.",
                    path_));
    BucketSettings::Own buckets = BucketPropertiesIn(cluster_restore_->current());
    Progress progress("records read", RestoreShowsProgress(output_));
    while (const std::optional<BackupRecord> next = NextWanted()) {
      progress.Update(0, std::nullopt, reader_->rows());
      if (!next->voted || next->record.IsTombstone()) continue;
      const std::string bucket(storage::DecodeKey(next->key)->bucket);
      if (IsUtf8(bucket)) buckets[bucket]["consistency"] = R"("linearizable")";
    }
    reader_->Seek(from_);
    SetBucketProperties(buckets, &settings);
    return settings;
  }

  Status PlanCluster() {
    cluster_restore_.emplace(global_,
                             manifest_ ? manifest_->id : directories_.front().node.ToHex());
    cluster_restore_->SetMembers(status_);
    SettingsScope scope{.bucket = run_.bucket,
                        .keep = run_.keep_settings,
                        .add = run_.add_settings,
                        .needs_default = global_.user.empty() || global_.user == "default"};
    const Status read = cluster_restore_->Read();
    if (!read) {
      const auto terms = AskTerms(global_);
      if (read.error().code != Code::kDenied || !terms) return read;
      output_.Aside("This user may not see the cluster's settings, so only keys are restored.");
      cluster_restore_->Assume(terms->buckets);
      scope.keep = true;
    }
    run_.options.lost = LostBucketsIn(cluster_restore_->current());
    backup_settings_ = SettingsOfBackup();
    const SettingValues& settings = backup_settings_;
    run_.options.buckets_then = BucketSettings(BucketPropertiesIn(settings));
    auto tables = TableRestore::Choose(
        global_, settings, {.table = run_.table, .as = run_.table_as, .bucket = run_.bucket});
    if (!tables) return std::unexpected(tables.error());
    tables_.emplace(*std::move(tables));
    if (!run_.table.empty()) {
      // One table needs no other setting than its parent bucket's.
      scope.bucket = tables_->tables().begin()->second.parent;
      scope.none = scope.bucket.empty();
    }
    // Settings are named in JSON, so a bucket with any other name has the defaults.
    scope.keep = scope.keep || !IsUtf8(scope.bucket);
    if (Status planned = cluster_restore_->Plan(settings, scope, is_origin_); !planned)
      return planned;
    if (!read) tables_->RefuseAll("this user may not change the cluster's settings");
    tables_->Plan(cluster_restore_->current(), cluster_restore_->plan());
    return {};
  }

  static std::string BucketInWords(const std::string& bucket) {
    return bucket.empty() ? "every bucket without properties" : "bucket " + Quoted(bucket);
  }

  std::string RegionsInBackup(const std::string& bucket) const {
    return "regions=" + run_.options.buckets_then.TextOf(bucket, "regions");
  }

  void SayList(std::string_view heading, const std::vector<std::string>& lines) const {
    if (lines.empty()) return;
    output_.Aside(heading);
    const size_t shown = run_.plan ? lines.size() : std::min<size_t>(lines.size(), kShownMax);
    for (size_t i = 0; i < shown; ++i) output_.Aside("  " + lines[i]);
    if (shown < lines.size()) {
      output_.Aside(fmt::format("  ... and {} more; --plan lists all", lines.size() - shown));
    }
  }

  // Says what changes and what does not, and sets what the keys need. Why no keys are restored;
  // nullopt: go on.
  std::optional<ExitCode> PrepareCluster() {
    const SettingsPlan& plan = cluster_restore_->plan();
    const bool refuses = !plan.weakened.empty() && !run_.keep_settings;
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
    if (plan.can_add && !run_.keep_settings) {
      output_.Aside(fmt::format("To add what is only in the backup: {}",
                                Again().Without("--plan").With("--add-settings").Text()));
    }
    if (refuses) return RefuseWeakening(plan.weakened.front());
    if (const auto ended = SayTables()) return ended;
    auto losses = FindOverwritten();
    if (Interrupted()) {
      return output_.Fail({Code::kUnavailable, "interrupted: nothing was restored"},
                          ExitCode::kInterrupted);
    }
    if (!losses) return output_.Fail(losses.error());
    if (run_.plan) return ShowPlan(*losses);
    if (run_.add_settings && !plan.readmitted.empty()) {
      const std::string loss = fmt::format(
          "This gives access to {}, with the passwords of the backup, although that access may "
          "have been revoked on purpose.",
          Listed(plan.readmitted));
      if (Status ok = WarnOfLosses(output_, run_.yes, {loss}); !ok) return output_.Fail(ok.error());
    }
    if (const auto ended = ConfirmLosses(output_, run_.yes, *losses, "--plan to preview"))
      return ended;
    if (Status applied = cluster_restore_->ApplyBeforeKeys(); !applied) {
      return output_.Fail(
          {applied.error().code,
           "no keys were restored, because the settings were not: " + applied.error().text},
          ExitCodeOf(applied.error().code), {"To restore only the keys: " + KeysOnly()});
    }
    if (Status created = tables_->CreateMissing(); !created) {
      return output_.Fail({created.error().code,
                           "no keys were restored, because the tables could not be created: " +
                               created.error().text});
    }
    if (Status read = ReadTerms(); !read) return output_.Fail(read.error());
    return std::nullopt;
  }

  Status ReadTerms() {
    const auto terms = AskTerms(global_);
    if (!terms) return std::unexpected(terms.error());
    run_.options.now = [clock = terms->clock] { return clock.Now(); };
    run_.options.buckets_now = terms->buckets;
    return {};
  }

  // What --overwrite would undo, in sentences. Compares every key, and writes nothing.
  Result<std::vector<std::string>> FindOverwritten() {
    std::vector<std::string> losses;
    if (!run_.options.overwrite) return losses;
    if (Status read = ReadTerms(); !read) return std::unexpected(read.error());
    RestoreOptions dry = run_.options;
    dry.dry_run = true;
    dry.over_deletes = false;
    Send(dry);
    reader_->Seek(from_);
    if (counts_.failed > 0) {
      return Fail(Code::kUnavailable,
                  "nothing was restored: --overwrite could not read some keys. Check 'eddyctl "
                  "status', and that all nodes have the version of this eddyctl");
    }
    const auto add = [&](KeyOutcome outcome, std::string_view action) {
      const uint64_t count = account_.count(outcome);
      if (count == 0) return;
      losses.push_back(fmt::format("This {} {} key{}: {}.", action, FormatCount(count),
                                   count == 1 ? "" : "s", account_.Examples(outcome)));
    };
    add(KeyOutcome::kNewer, "replaces the current value of");
    add(KeyOutcome::kDeleted, "undoes the delete of");
    return losses;
  }

  // Why nothing is restored; nullopt: go on.
  std::optional<ExitCode> SayTables() const {
    for (const TableRestore::Refusal& refusal : tables_->refused()) {
      std::string text =
          fmt::format("table {} is not restored, because {}", refusal.table, refusal.why);
      if (refusal.needs_other_name) {
        text +=
            ". To restore it under another name: " + Again()
                                                         .Without("--bucket")
                                                         .With("--table", refusal.table)
                                                         .With("--as", refusal.table + "-restored")
                                                         .Text();
      }
      if (!run_.table.empty()) return output_.Fail({Code::kConflict, text});
      output_.Aside("WARNING: " + text);
    }
    SayList("These tables are restored:", tables_->Names());
    for (const std::string& warning : tables_->warnings()) output_.Aside(warning);
    return std::nullopt;
  }

  std::string KeysOnly() const {
    return Again().Without("--add-settings").With("--keep-settings").Text();
  }

  ExitCode RefuseWeakening(const std::string& bucket) const {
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

  ExitCode ShowPlan(const std::vector<std::string>& losses) const {
    for (const std::string& loss : losses) output_.Aside(loss);
    const SettingsPlan& plan = cluster_restore_->plan();
    if (output_.json()) {
      output_.Json({{"path", path_},
                    {"settings_restored", plan.added},
                    {"settings_differ", plan.differences},
                    {"tables", tables_->Names()},
                    {"warnings", tables_->warnings()},
                    {"overwrites", losses}});
    } else {
      output_.Line(fmt::format("{} would be restored; nothing was changed", path_));
    }
    return ExitCode::kOk;
  }

  // Whether so many machines are missing that all copies of an acknowledged write may be.
  bool LacksMachines() const {
    std::set<std::string_view> machines;
    for (const std::string& name : missing_) machines.insert(ring::MachineOf(name));
    const size_t missing = machines.size();
    for (const CopiedDirectory& node : directories_) machines.insert(ring::MachineOf(node.name));
    return missing >= run_.options.buckets_then.WriteQuorumMin(machines.size());
  }

  // Why nothing is restored; nullopt: go on.
  std::optional<ExitCode> CheckFirst() {
    Progress progress("MiB checked", RestoreShowsProgress(output_));
    uint64_t done = 0;
    const auto loaded = local_->Load(manifest_->nodes, [&](uint64_t bytes) {
      done += bytes;
      progress.Update(done, manifest_->bytes(), done / kRestoreMiB);
      return !Interrupted();
    });
    progress.Hide();
    if (Interrupted()) {
      return output_.Fail({Code::kUnavailable, "interrupted: nothing was restored"},
                          ExitCode::kInterrupted);
    }
    if (!loaded) return output_.FailOutsideCluster(loaded.error());
    const std::vector<BackupFlaw>& flaws = *loaded;
    if (flaws.empty()) return std::nullopt;
    for (const BackupFlaw& flaw : flaws) {
      output_.Aside(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
    }
    if (run_.despite_damage) return std::nullopt;
    return output_.Fail(
        {Code::kCorruption,
         fmt::format("nothing was restored: {} is damaged ({}: {}). Use another backup, or pass "
                     "--despite-damage to restore the readable copies of each key",
                     path_, flaws.front().where, flaws.front().what)},
        ExitCode::kUnhealthy);
  }

  // Keeps the newest.
  Status ReadSettings(const std::string& name, storage::Engine* engine) {
    const auto identity = storage::PeekIdentity(engine);
    auto stored = identity ? DecodeSettingsRow(identity->settings)
                           : Result<StoredSettings>(std::unexpected(identity.error()));
    if (stored) {
      if (stored->version > stored_.version) stored_ = *std::move(stored);
      return {};
    }
    if (!run_.despite_damage) {
      return Fail(stored.error().code,
                  fmt::format("nothing was restored: the settings of {} cannot be read ({}); with "
                              "--despite-damage, those of the other nodes are used",
                              name, stored.error().text));
    }
    output_.Aside(fmt::format("BAD: {}: {}", name, stored.error().text));
    ++damaged_parts_;
    return {};
  }

  Status OpenReader() {
    std::vector<BackupReader::Directory> directories;
    for (const CopiedDirectory& node : directories_) {
      auto engine = storage::RocksEngine::OpenToRead(node.path);
      if (engine) {
        if (Status read = ReadSettings(node.name, engine->get()); !read) return read;
        directories.push_back({.name = node.name, .engine = std::move(*engine)});
      } else if (run_.despite_damage) {
        output_.Aside(fmt::format("BAD: {}: {}", node.name, engine.error().text));
        ++damaged_parts_;
      } else {
        return Fail(engine.error().code,
                    fmt::format("nothing was restored: {}", engine.error().text));
      }
    }
    auto reader = BackupReader::Open(std::move(directories), from_);
    if (!reader) return std::unexpected(reader.error());
    reader_.emplace(std::move(*reader));
    return {};
  }

  void Send(const RestoreOptions& options) {
    complete_ = false;
    last_taken_.reset();
    withheld_ = refused_items_ = 0;
    Progress progress("records", RestoreShowsProgress(output_));
    Restore restore(
        options,
        [this](wire::ClientRequest request, Restore::Done done) {
          client_->Submit(std::move(request), std::move(done));
        },
        [&](const std::string& key, const Error& error) { ShowFailed(&progress, key, error); });
    const auto rows = manifest_ ? manifest_->rows() : std::nullopt;
    const std::optional<uint64_t> total =
        rows ? std::optional(rows->records + rows->hints) : std::nullopt;
    const Clock::time_point began = Clock::now();
    uint64_t taken = 0;
    bool reading = true;
    while (reading || !restore.idle()) {
      while (reading && restore.Ready() && !Interrupted() &&
             taken < RecordsAllowed(run_.rate, Clock::now() - began)) {
        std::optional<BackupRecord> next = NextWanted();
        if (Interrupted()) break;
        if (!next) {
          complete_ = true;
          reading = false;
          break;
        }
        ++taken;
        last_taken_ = next->key;
        restore.Take(std::move(*next));
      }
      if (Interrupted() || restore.gave_up()) reading = false;
      if (client_->in_flight() > 0) {
        client_->Poll(std::chrono::milliseconds(10));
      } else if (reading) {
        poll(nullptr, 0, 5);
      }
      progress.Update(reader_->rows(), total, restore.counts().restored);
    }
    counts_ = restore.counts();
    account_ = restore.account();
    run_.options.equal_collections = restore.equal_collections();
    first_failed_ = restore.first_failed();
    elapsed_ = Clock::now() - began;
  }

  std::optional<BackupRecord> NextWanted() {
    while (!Interrupted()) {
      auto next = reader_->Next();
      if (!next) return next;
      const auto named = storage::DecodeKey(next->key);
      if (named && IsOrderedBucket(named->bucket)) {
        if (tables_ && tables_->BucketFor(named->bucket) != nullptr) return next;
        const bool is_item = next->record.LastWriter(WallTime()) != nullptr;
        if (tables_ && is_item && tables_->IsChosen(named->bucket)) ++refused_items_;
        continue;
      }
      if (!run_.table.empty()) continue;
      if (!run_.bucket.empty() && (!named || named->bucket != run_.bucket)) continue;
      if (!named || !cluster_restore_->plan().Withholds(named->bucket)) return next;
      if (!named->IsChunk() && !next->record.IsTombstone()) ++withheld_;
    }
    return std::nullopt;
  }

  void ShowFailed(Progress* progress, const std::string& key, const Error& error) {
    if (shown_++ >= kShownMax) return;
    progress->Hide();
    output_.Aside(fmt::format("{}: {}: {}", NameOf(key), CodeName(error.code), error.text));
  }

  std::string NameOf(const std::string& key) const {
    const auto named = storage::DecodeKey(key);
    if (!IsOrderedBucket(named->bucket)) {
      return fmt::format("{} in bucket {}", Quoted(named->key), Quoted(named->bucket));
    }
    const HiddenNames names(tables_->tables());
    return fmt::format("{} in {}", names.Key(named->bucket, named->key).value_or("an item"),
                       names.Bucket(named->bucket));
  }

  void ProposeCommands(const std::optional<std::string>& from) {
    const auto with = [&](const char* flag) {
      return Again().Without("--continue-from").With(flag);
    };
    CommandAgain overwrite = with("--overwrite");
    // Without a terminal nobody could answer its question.
    if (isatty(STDIN_FILENO) == 0) overwrite.With("--yes");
    account_.SetCommand(KeyOutcome::kNewer, overwrite.Text());
    account_.SetCommand(KeyOutcome::kDeleted, with("--over-deletes").Text());
    if (from)
      account_.SetCommand(KeyOutcome::kFailed, Again().With("--continue-from", *from).Text());
  }

  ExitCode Report() {
    ExitCode code = ExitCode::kOk;
    if (Interrupted()) {
      code = ExitCode::kInterrupted;
    } else if (!complete_ || counts_.failed > 0 || !settings_left_ || LacksMachines() ||
               withheld_ > 0 || !losses_.still_lost.empty() ||
               (run_.options.over_deletes && account_.count(KeyOutcome::kUnchecked) > 0) ||
               !indexes_left_ || !tables_->refused().empty()) {
      code = ExitCode::kPartial;
    } else if (reader_->flaw_count() > 0 || damaged_parts_ > 0) {
      code = ExitCode::kUnhealthy;
    }
    // All before this is there.
    std::optional<std::string> from;
    if (!complete_) from = TokenText(last_taken_.value_or(from_));
    if (first_failed_ && (!from || TokenText(*first_failed_) < *from)) {
      from = TokenText(*first_failed_);
    }
    ProposeCommands(from);
    const auto ms = static_cast<uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(elapsed_).count());
    if (output_.json()) {
      Json object = {{"path", path_},
                     {"restored", counts_.restored},
                     {"tombstones", counts_.tombstones},
                     {"back", counts_.back},
                     {"items", counts_.items},
                     {"tables", tables_->Names()},
                     {"there", counts_.there},
                     {"newer", counts_.newer},
                     {"deleted_since", counts_.deleted},
                     {"expired", counts_.expired},
                     {"failed", counts_.failed},
                     {"withheld", withheld_},
                     {"refused_items", refused_items_},
                     {"outcomes", account_.ToJson()},
                     {"warnings", tables_->warnings()},
                     {"settings_restored", cluster_restore_->plan().added},
                     {"settings_differ", cluster_restore_->plan().differences},
                     {"reopened", losses_.reopened},
                     {"still_lost", losses_.still_lost},
                     {"missing_nodes", missing_},
                     {"bad_rows", reader_->flaw_count()},
                     {"complete", complete_},
                     {"elapsed_ms", ms},
                     {"exit_code", static_cast<int>(code)}};
      if (from) object["continue_from"] = *from;
      if (!settings_left_) object["settings_error"] = settings_left_.error().text;
      if (!indexes_left_) object["indexes_error"] = indexes_left_.error().text;
      output_.Json(object);
      return code;
    }
    for (const BackupFlaw& flaw : reader_->flaws()) {
      output_.Aside(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
    }
    if (reader_->flaw_count() > 0) {
      output_.Aside(
          fmt::format("{} rows could not be read; where another node had a good copy of a key, "
                      "that copy was restored",
                      FormatCount(reader_->flaw_count())));
    }
    if (shown_ > kShownMax) {
      output_.Aside(fmt::format("... and {} more", FormatCount(shown_ - kShownMax)));
    }
    output_.Line(fmt::format("{}, in {}.{:03} s", SayCounts(), ms / 1000, ms % 1000));
    if (LacksMachines()) {
      output_.Aside(fmt::format("Incomplete: writes that only {} held are not in {}.",
                                fmt::join(missing_, ", "), path_));
    }
    if (!settings_left_) {
      output_.Aside(
          fmt::format("Not restored yet: {}: {}",
                      fmt::join(std::views::keys(cluster_restore_->plan().after_keys), ", "),
                      settings_left_.error().text));
    }
    SayLosses();
    if (!indexes_left_) output_.Aside("Incomplete: " + indexes_left_.error().text);
    for (const std::string& line : account_.Advice()) output_.Aside(line);
    if (from) {
      output_.Aside(fmt::format("To continue: {}", Again().With("--continue-from", *from).Text()));
    }
    return code;
  }

  // The same backup, also when there will be a newer one.
  CommandAgain Again() const {
    CommandAgain again(run_.verb);
    if (manifest_) again.With("--backup", manifest_->id);
    return again;
  }

  std::string SayCounts() const {
    std::string text = counts_.back == 0
                           ? std::string("no keys restored")
                           : fmt::format("{} key{} restored", FormatCount(counts_.back),
                                         counts_.back == 1 ? "" : "s");
    const auto add = [&](uint64_t count, std::string_view what) {
      if (count > 0) text += fmt::format(", {} {}", FormatCount(count), what);
    };
    if (counts_.back == 0 && !tables_->tables().empty()) text.clear();
    if (!tables_->tables().empty()) {
      const uint64_t items = account_.count(KeyOutcome::kRestored) - counts_.back;
      text += fmt::format("{}{} item{} of tables restored", text.empty() ? "" : ", ",
                          FormatCount(items), items == 1 ? "" : "s");
    }
    add(account_.count(KeyOutcome::kEqual), "already present");
    add(account_.count(KeyOutcome::kUnchecked),
        "merged without a comparison because they could not be read");
    add(counts_.newer, "kept because they are newer");
    add(counts_.deleted, "deleted since the backup and not restored");
    add(counts_.tombstones, "deleted in the backup");
    add(withheld_, "withheld because of their regions");
    add(refused_items_, "in tables that were not restored");
    add(counts_.expired, "skipped because they had expired");
    return text + fmt::format(", {} failed", FormatCount(counts_.failed));
  }

  const GlobalOptions& global_;
  const Output& output_;
  RestoreRun run_;
  std::string from_;  // the key to begin at
  std::string path_;
  std::unique_ptr<BackupPlace> place_;
  std::unique_ptr<LocalBackup> local_;      // none: of copied directories
  std::optional<BackupManifest> manifest_;  // none: of copied directories
  std::string cluster_;
  std::vector<CopiedDirectory> directories_;
  BucketSettings buckets_;            // as they were; of an old backup not known
  std::vector<std::string> missing_;  // members of which there is no directory
  std::vector<FoundBackup> others_;   // the last of each other cluster, unless --backup chose
  StoredSettings stored_;
  wire::NodeStatus status_;
  uint64_t withheld_ = 0;   // keys
  bool is_origin_ = false;  // the cluster is the one that was backed up
  std::optional<ClusterRestore> cluster_restore_;
  std::optional<TableRestore> tables_;
  SettingValues backup_settings_;
  RestoredLosses losses_;
  std::string last_before_loss_;  // a backup's id, if this one is from after a loss
  Status indexes_left_;           // why the indexes of the tables are not rebuilt
  Status settings_left_;          // why those that follow the keys are not restored
  uint64_t damaged_parts_ = 0;    // logs and directories
  std::unique_ptr<client::Client> client_;
  std::optional<BackupReader> reader_;
  std::optional<std::string> last_taken_;  // its key
  bool complete_ = false;                  // every record was taken
  RestoreCounts counts_;
  KeyAccount account_;
  uint64_t refused_items_ = 0;
  std::optional<std::string> first_failed_;
  Clock::duration elapsed_{};
  uint64_t shown_ = 0;
};

}  // namespace

void AddRestoreCommand(Verb backup) {
  const Verb restore = backup.Add(
      "restore",
      "Merge a backup into a running cluster of any size. An empty cluster also gets the "
      "bucket properties, users and functions; missing tables are created; existing settings stay, "
      "and so does newer data unless you pass --overwrite. A key deleted since the backup stays "
      "deleted while its "
      "tombstone exists (reap_minutes), unless you pass --over-deletes");
  const auto run = std::make_shared<RestoreRun>(RestoreRun{.verb = restore});
  AddLocationOptions(restore,
                     "Backup directory or s3://BUCKET/PREFIX, one backup in it, or copies of all "
                     "nodes' data directories",
                     &run->location);
  AddDeletedObjectsOption(restore, &run->location);
  AddWorkDirectoryOption(restore, &run->location);
  restore.Take("--backup", &run->id, "Backup to use [the newest]").Value("ID");
  const Option bucket =
      restore.Take("--bucket", &run->bucket, "Only the keys and tables of this bucket")
          .Value("NAME");
  const Option table = restore.Take("--table", &run->table, "Only this table")
                           .Value("NAME")
                           .Check(WrongWithTableName)
                           .Excludes(bucket);
  restore.Take("--as", &run->table_as, "Restore that table under this name, with TTL off")
      .Value("NAME")
      .Check(WrongWithTableName)
      .Needs(table);
  restore.Flag("--over-deletes", &run->options.over_deletes,
               "Also restore keys and items that were deleted after the backup");
  restore.Flag("--overwrite", &run->options.overwrite,
               "Also replace values that have changed since the backup; includes --over-deletes, "
               "and asks first");
  restore.Flag("--plan", &run->plan,
               "List the settings that differ and what --overwrite replaces, and change nothing");
  const Option keep = restore.Flag("--keep-settings", &run->keep_settings,
                                   "Restore only keys: no bucket properties, users or functions");
  restore
      .Flag("--add-settings", &run->add_settings,
            "Add the backup's missing users and functions to a cluster that is in use")
      .Excludes(keep);
  restore.Flag("--yes", &run->yes,
               "Do not ask before --overwrite replaces values or --add-settings adds users");
  restore.Flag("--another-cluster", &run->another_cluster,
               "Allow restoring into a cluster with a different name");
  restore.Flag("--despite-damage", &run->despite_damage,
               "Restore the readable parts of a damaged backup");
  restore.Flag("--unverified", &run->unverified,
               "Skip the initial file check; every record is still verified");
  AddQuorumOption(restore, "-w", "Replicas that must store each record [the bucket's w]",
                  &run->options.quorum.w);
  restore.Take("--window", &run->options.window, "Records in flight at a time [128]")
      .Within(1, size_t{10'000})
      .Value("COUNT");
  restore.Take("--rate", &run->rate, "Limit the restore to this many records a second")
      .Value("COUNT");
  restore
      .Take("--continue-from", &run->continue_from, "Resume an interrupted restore from this token")
      .Value("TOKEN");
  restore.Does([run](const GlobalOptions& global) { return RestoreWork(global, *run).Run(); });
}

}  // namespace eddy::tools
