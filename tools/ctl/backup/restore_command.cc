// backup restore: its options, and the order of its steps.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "server/insight/verdict/health.h"
#include "storage/identity.h"
#include "tools/backup/create/backup_reports.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/backup/restore_choice.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/backup/restore_pass.h"
#include "tools/ctl/backup/restore_plan.h"
#include "tools/ctl/backup/restore_report.h"
#include "tools/ctl/backup/restore_source.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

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

// A member that is slow or cut off from its peers still accepts requests, and lets them time out.
// If there is one, everything goes through the other given nodes, which route around it.
Routing AvoidUnfitMembers(GlobalOptions* global) {
  const auto is_unfit = [](const Result<wire::NodeStatus>& status) {
    if (!status) return false;
    const std::vector<wire::MemberStatus> members = CurrentMembers(*status);
    return status->penalty != wire::NodeStatus().penalty ||
           2 * std::ranges::count_if(members, &wire::MemberStatus::reachable) <=
               std::ssize(members);
  };
  const auto entry = AskStatus(*global);
  if (!entry) return Routing::kReplicas;
  std::vector<client::Address> members;
  for (const wire::MemberStatus& member : CurrentMembers(*entry))
    members.push_back(AddressOf(member));
  if (std::ranges::none_of(AskStatusOfAll(*global, members), is_unfit)) return Routing::kReplicas;
  std::vector<std::string> fit;
  GlobalOptions one = *global;
  for (const std::string& node : global->nodes) {
    one.nodes = {node};
    if (const auto status = AskStatus(one); status && !is_unfit(status)) fit.push_back(node);
  }
  if (fit.empty()) return Routing::kReplicas;
  global->nodes = std::move(fit);
  return Routing::kGivenNodes;
}

// The last second that the chosen backup covers.
Result<uint64_t> LatestCoveredTime(const RestoreFlags& flags, const BackupList& list) {
  const auto found = ChooseBackup(flags.location, list, flags.id);
  if (!found) return std::unexpected(found.error());
  if (found->manifest->history) return found->manifest->history->until();
  return Fail(
      Code::kConflict,
      "nothing was restored: this backup has no history. Leave out --at to restore its own time");
}

// Empty if --as is absent or right.
std::string WrongWithNewName(const RestoreFlags& flags) {
  if (flags.as.empty()) return "";
  if (!flags.table.empty()) return WrongWithTableName(flags.as);
  if (flags.bucket.empty()) return "name the original with --bucket or --table";
  if (flags.as == kBuiltInParent || flags.bucket == kBuiltInParent) {
    return "tables are copied one at a time, with --table";
  }
  if (IsUtf8(flags.as) && flags.as.size() <= kBucketBytesMax) return "";
  return fmt::format("a bucket's name has up to {} bytes of UTF-8", kBucketBytesMax);
}

class RestoreWork {
 public:
  RestoreWork(const GlobalOptions& global, RestoreFlags flags)
      : global_(global),
        output_(global.output),
        flags_(std::move(flags)),
        source_(output_, flags_) {
    flags_.options.deadline = global.timeout;
    flags_.options.is_copy = flags_.copies_bucket();
    flags_.options.overwrite |= flags_.options.exact;
    flags_.options.over_deletes |= flags_.options.overwrite || flags_.options.is_copy;
  }

  ExitCode Run() {
    if (const auto ended = MakePlan()) return *ended;
    if (const auto ended = plan_->Explain()) return *ended;
    const auto overwritten = FindOverwritten();
    if (Interrupted()) return FailInterruptedRestore(output_);
    if (!overwritten) return output_.Fail(overwritten.error());
    if (const auto ended = plan_->AskConsent(*overwritten)) return *ended;
    if (const auto ended = plan_->ApplyBeforeKeys()) return *ended;
    if (Status recorded = BeginRecord(); !recorded) return output_.Fail(recorded.error());
    auto keys = RestoreKeys();
    return keys ? Complete(*std::move(keys))
                : StopWith(keys.error(), ExitCodeOf(keys.error().code));
  }

 private:
  // Returns an exit code if the restore must end.
  std::optional<ExitCode> MakePlan() {
    if (const std::string wrong = WrongWithNewName(flags_); !wrong.empty()) {
      return output_.FailOutsideCluster({Code::kInvalidArgument, "--as: " + wrong});
    }
    if (flags_.continue_from) {
      const auto token = TokenFrom(*flags_.continue_from);
      if (!token) return output_.FailOutsideCluster(token.error());
      from_ = *token;
    }
    if (const auto ended = FindSource()) return ended;
    const auto status = ReachCluster();
    if (!status) return output_.Fail(status.error());
    status_ = *status;
    if (Status allowed = CheckRightToRestore(); !allowed) return output_.Fail(allowed.error());
    if (Status possible = CompleteOptions(); !possible) return output_.Fail(possible.error());
    // From here on, the work directory may hold decrypted files.
    CatchInterrupt();
    CatchHangUp();
    if (const auto ended = source_.Verify()) return ended;
    Status opened = source_.Open();
    while (!opened && opened.error().code == Code::kConflict &&
           source_.FindAnother("it lacks the history of that time")) {
      if (const auto ended = source_.Verify()) return ended;
      opened = source_.Open();
    }
    if (Interrupted()) return FailInterruptedRestore(output_);
    if (!opened) return output_.Fail(opened.error());
    const Status planned =
        plan_.emplace(global_, flags_, &source_).Make(status_, from_, clock_.Now());
    if (Interrupted()) return FailInterruptedRestore(output_);
    if (!planned) return output_.Fail(planned.error());
    from_ = plan_->first_token();
    return std::nullopt;
  }

  std::optional<ExitCode> FindSource() {
    auto list = source_.List();
    if (!list) return output_.FailOutsideCluster(list.error());
    if (!flags_.cluster.empty() && !NamesClusterOfBackups(flags_, *list))
      global_.cluster = flags_.cluster;
    auto candidates = NarrowBackups(global_, flags_, *std::move(list));
    if (!candidates) return candidates.error();
    if (flags_.at_latest) {
      const auto latest = LatestCoveredTime(flags_, *candidates);
      if (!latest) return output_.FailOutsideCluster(latest.error());
      flags_.at = *latest;
    }
    const Status found = source_.Find(*std::move(candidates));
    return found ? std::nullopt : std::optional(output_.FailOutsideCluster(found.error()));
  }

  // By a read that needs the same right as the records. Other errors show later, with their keys.
  Status CheckRightToRestore() {
    if (flags_.plan) return {};
    wire::ClientRequest request;
    request.bucket = "default";
    request.key = "restore";
    request.deadline = std::chrono::seconds(1);
    const std::vector<std::string_view> words = {wire::kRestoreRead};
    wire::GetAction read;
    read.values = false;
    read.words = PackWords(words);
    request.action = std::move(read);
    std::optional<Error> error;
    client_->Submit(std::move(request),
                    [&error](const wire::ClientReply& reply) { error = reply.error; });
    client_->Drain();
    if (!error || error->code != Code::kDenied || !error->text.contains("'eddy.restore'"))
      return {};
    return Fail(
        Code::kDenied,
        "nothing was restored: this user lacks the right +eddy.restore. Settings and tables "
        "also need admin calls that are @dangerous, so restore as a user with +@all");
  }

  Status CompleteOptions() {
    RestoreOptions& options = flags_.options;
    options.run = wire::kUnrecordedRun;
    options.moment = source_.time().Moment();
    if (options.shift_expiry && !options.moment) {
      return Fail(Code::kInvalidArgument,
                  "nothing was restored: --shift-expiry needs a backup, because copied directories "
                  "do not tell their time");
    }
    const auto clock = AskClock(global_);
    if (!clock) return std::unexpected(clock.error());
    clock_ = *clock;
    return {};
  }

  // The preview and the question may have taken long.
  Status ReviewSettings() const {
    const auto settings = AskSettings(global_);
    if (!settings) return std::unexpected(settings.error());
    for (const std::string& table : plan_->record().new_tables) {
      if (!FindSetting(*settings, std::string(insight::kTableSettingPrefix) + table).there)
        continue;
      return Fail(Code::kConflict, fmt::format("no keys were restored: a client has just created "
                                               "table {}. Run the command again to restore into it",
                                               table));
    }
    if (settings->value("version", uint64_t{0}) == 0) {
      output_.Note(
          "The record of this restore is the cluster's first setting. From now on, change bucket "
          "properties with 'eddyctl bucket set', and not in configuration files.");
    }
    return {};
  }

  // A restore that is not exact also runs where the cluster cannot record it.
  Status BeginRecord() {
    const std::vector<wire::MemberStatus> members = CurrentMembers(status_);
    const auto reachable = std::ranges::count_if(members, &wire::MemberStatus::reachable);
    Status begun;
    if (2 * reachable <= std::ssize(members) && !flags_.options.exact) {
      begun = Fail(Code::kUnsupported, "that needs a majority of the members");
    } else {
      begun = ReviewSettings();
      if (begun) begun = recorder_.emplace(global_, clock_).Begin(plan_->record());
    }
    if (begun) {
      flags_.options.run = plan_->record().run;
      from_ = recorder_->Record().token;
      return {};
    }
    recorder_.reset();
    const Error& error = begun.error();
    if (error.code == Code::kConflict) return begun;
    if (flags_.options.exact || (error.code != Code::kUnsupported && error.code != Code::kDenied &&
                                 error.code != Code::kTooLarge)) {
      return Fail(
          error.code,
          "no keys were restored, because the cluster could not record the restore: " + error.text);
    }
    output_.Aside(
        fmt::format("WARNING: the cluster does not record this restore ({}). If it is killed, run "
                    "it again, because nothing will show that it is unfinished.",
                    error.text));
    return {};
  }

  Result<RestoredKeys> RestoreKeys() {
    RestoreOptions& options = flags_.options;
    Status ready = recorder_ ? recorder_->AwaitLocks() : Status();
    if (!ready && !recorder_->Record().has_locks()) ready = Status();
    // All data is still as it was, so nothing has to stay locked.
    if (!ready && plan_->replaced().empty() && recorder_->Finish()) recorder_.reset();
    if (ready) ready = plan_->CreateTables();
    if (!ready) return Fail(ready.error().code, "no keys were restored: " + ready.error().text);
    if (options.exact) completion_.regions = recorder_->AwaitRegions();
    if (options.exact && !options.equal_collections.empty()) {
      // Clients could still write when these were compared.
      const std::set<std::string> were_equal = std::exchange(options.equal_collections, {});
      auto compared = RunPass(DryOptions(), {.from = from_, .only = &were_equal});
      if (!compared) return compared;
      options.equal_collections = std::move(compared->equal_collections);
    }
    LiveKeys live(global_, status_, client_.get(), options.run);
    auto keys = RunPass(options, {.from = from_,
                                  .live = options.exact ? &live : nullptr,
                                  .recorder = recorder_ ? &*recorder_ : nullptr});
    if (keys && !options.exact) {
      keys->later = std::move(preview_.later);
      keys->listed = std::move(preview_.listed);
    }
    return keys;
  }

  RestoreOptions DryOptions() const {
    RestoreOptions dry = flags_.options;
    dry.dry_run = true;
    dry.over_deletes = false;
    return dry;
  }

  Result<wire::NodeStatus> ReachCluster() {
    auto client = OpenClient(global_, AvoidUnfitMembers(&global_), flags_.options.window + 1);
    if (!client) return std::unexpected(client.error());
    client_ = std::move(*client);
    // Before anything is read: where nobody answers, one clear error and not one a record.
    const auto status = AskStatus(global_);
    if (!status) return std::unexpected(status.error());
    if (status->cluster != source_.cluster() && !flags_.another_cluster) {
      return Fail(Code::kWrongCluster,
                  fmt::format("the backup is of cluster {}, but this is cluster {}: if that is "
                              "intended, pass --another-cluster",
                              source_.cluster(), status->cluster));
    }
    return *status;
  }

  // Since the source's oldest data. The number of a removal is its time, or later.
  bool HasRemovedTombstones() const {
    const WallTime since = source_.OldestMoment();
    bool is_known = false;
    for (const auto& status : AskStatusOfAll(global_, AddressesOfMembers(status_))) {
      const auto round = insight::CounterOf({.member = {}, .status = status}, "now_removal_round");
      if (round > static_cast<uint64_t>(since.time_since_epoch().count())) return true;
      is_known |= round.has_value();
    }
    return !is_known;
  }

  Result<RestoredKeys> RunPass(RestoreOptions options, const RestorePass::Scope& scope) {
    const auto terms = AskTerms(global_);
    if (!terms) return std::unexpected(terms.error());
    options.now = [clock = terms->clock] { return clock.Now(); };
    options.buckets_now = terms->buckets;
    options.command = source_.Again().Text();
    options.reports_displaced = !plan_->is_origin() && !options.is_copy && !flags_.keep_newer;
    options.has_forgotten_deletes = plan_->is_origin() && HasRemovedTombstones();
    return RestorePass(output_, flags_, *plan_, &source_, scope)
        .Run(client_.get(), std::move(options));
  }

  // What --overwrite would undo, in sentences. Compares every key, and writes nothing.
  Result<std::vector<std::string>> FindOverwritten() {
    std::vector<std::string> losses;
    if (!flags_.options.overwrite) return losses;
    if (const auto& functions = plan_->settings().replaced_functions; !functions.empty())
      losses.push_back(fmt::format("This replaces {}.", Listed(functions)));
    if (const auto moment = flags_.options.moment; moment && !flags_.at && flags_.id.empty()) {
      const uint64_t made = UnixSecondOf(*moment);
      output_.Note(
          fmt::format("This uses the newest backup, made {} ago. If the mistake is older, choose "
                      "another with --backup.",
                      FormatSeconds(std::max(UnixSecondOf(clock_.Now()), made) - made)));
    }
    LiveKeys live(global_, status_, client_.get(), flags_.options.run);
    auto keys = RunPass(DryOptions(), {.from = from_, .live = &live});
    if (!keys) return std::unexpected(keys.error());
    flags_.options.equal_collections = std::move(keys->equal_collections);
    if (flags_.options.exact && source_.is_damaged()) {
      return Fail(Code::kCorruption,
                  "nothing was restored: the backup is damaged, so it cannot be restored exactly. "
                  "Use another backup, or --overwrite");
    }
    if (flags_.options.exact && !keys->listed) {
      return Fail(
          keys->listed.error().code,
          "nothing was restored: the keys could not be listed: " + keys->listed.error().text);
    }
    if (flags_.options.exact && keys->counts.refused > 0) {
      return Fail(Code::kConflict,
                  "nothing was restored: these keys cannot be restored, for the reasons above: " +
                      keys->account.Examples(KeyOutcome::kFailed));
    }
    if (keys->counts.failed > 0) {
      return Fail(Code::kUnavailable,
                  "nothing was restored: some keys could not be read. Check 'eddyctl "
                  "status', and that all nodes have the version of this eddyctl");
    }
    const auto add = [&](const KeyAccount& account, KeyOutcome outcome, std::string_view action) {
      const uint64_t count = account.count(outcome);
      if (count == 0) return;
      losses.push_back(fmt::format("This {} {} key{}: {}.", action, FormatCount(count),
                                   count == 1 ? "" : "s", account.Examples(outcome)));
    };
    add(keys->account, KeyOutcome::kNewer, "replaces the current value of");
    add(keys->account, KeyOutcome::kDeleted, "undoes the delete of");
    if (flags_.options.exact) {
      add(keys->later, KeyOutcome::kNewer, "deletes");
      if (keys->counts.expired_since > 0 && !flags_.options.shift_expiry && !losses.empty()) {
        losses.push_back(
            fmt::format("Keys that have expired since that moment ({}) will be absent, unless you "
                        "pass --shift-expiry.",
                        FormatCount(keys->counts.expired_since)));
      }
    } else if (const uint64_t later = keys->later.count(KeyOutcome::kNewer);
               later > 0 && (flags_.plan || !flags_.yes)) {
      output_.Aside(
          fmt::format("Keys that were created later ({}) stay, so transactions may be split. "
                      "--exact deletes them.",
                      FormatCount(later)));
    }
    preview_ = *std::move(keys);
    return losses;
  }

  bool LocksFailedKeys(const RestoredKeys& keys) const {
    if (!recorder_) return false;
    const insight::RestoreRecord record = recorder_->Record();
    return record.is_exact() || !record.held_keys.empty() ||
           (keys.failed_items > 0 && !record.new_tables.empty());
  }

  ExitCode Complete(RestoredKeys keys) {
    const auto began = std::chrono::steady_clock::now();
    const bool is_whole = keys.complete && keys.counts.failed == 0;
    // Another run would not help the refused keys, but what is locked must not open without them.
    const bool is_over = is_whole || (keys.complete && keys.counts.failed == keys.counts.refused &&
                                      !LocksFailedKeys(keys));
    // First, because nothing shows that they are due once the lost buckets are reopened.
    completion_.indexes = plan_->BeginRebuilds(is_over);
    // What the backup lacks because of an earlier loss is judged bucket by bucket.
    const bool lacks_nodes =
        !source_.missing().empty() && source_.LacksMachines(plan_->buckets_then());
    if (is_whole && completion_.indexes && !lacks_nodes) {
      UnfilledKeys unfilled = keys.unfilled;
      unfilled.insert(keys.deleted_or_lost.begin(), keys.deleted_or_lost.end());
      auto losses = plan_->ReopenLostBuckets(keys.withheld > 0, unfilled);
      if (!losses) return StopWith(losses.error(), ExitCode::kPartial);
      completion_.losses = *std::move(losses);
    }
    if (is_over && completion_.indexes) completion_.indexes = plan_->tables().AwaitRebuilds();
    if (is_over && flags_.options.exact && completion_.regions)
      completion_.regions = recorder_->AwaitRegions();
    keys.elapsed += std::chrono::steady_clock::now() - began;
    if (is_over && flags_.restores_all() && !plan_->is_origin() &&
        !LeavesChoiceOpen(flags_, *plan_, keys))
      RecordAncestors();
    ApplyLastSettings(is_over);
    return RestoreReport(flags_, source_, *plan_, keys, completion_).Print(output_);
  }

  // Later backups carry them, so that its next restore does not ask which cluster is meant.
  void RecordAncestors() const {
    insight::BackupEvent event{.at = WallTimeNow(), .ancestors = source_.Ancestors()};
    if (event.ancestors.empty()) return;
    JoinAncestors(AskAncestors(global_, status_), &event.ancestors);
    if (ReportToCluster(global_, {.restored = event}, nullptr)) return;
    output_.Note(
        "The cluster has not noted its ancestor, which needs the admin call backup.record. If both "
        "use one destination, a later restore will ask for --cluster.");
  }

  void ApplyLastSettings(bool is_over) {
    // They may take this user's rights away, so the record has to go in the same change.
    const bool ends_with_them = recorder_ && is_over && !plan_->settings().after_keys.empty();
    const auto also = ends_with_them ? recorder_->PlanFinish() : nlohmann::ordered_json::array();
    completion_.settings =
        also ? plan_->ApplyAfterKeys(is_over, *also) : std::unexpected(also.error());
    if (!recorder_ || (ends_with_them && completion_.settings)) return;
    if (!is_over || ends_with_them) return StopRecord();
    completion_.record = recorder_->Finish();
    if (!completion_.record) NoteUnfinished();
  }

  void StopRecord() {
    completion_.record = recorder_->Stop();
    NoteUnfinished();
  }

  void NoteUnfinished() {
    if (!recorder_->is_superseded())
      completion_.unfinished = insight::RestoreView::Of(recorder_->Record(), clock_.Now());
  }

  ExitCode StopWith(const Error& error, ExitCode code) {
    if (recorder_) StopRecord();
    std::vector<std::string> details;
    if (const auto& left = completion_.unfinished) details = {left->Say(), left->Advice()};
    return output_.Fail(error, Interrupted() ? ExitCode::kInterrupted : code, details);
  }

  GlobalOptions global_;
  const Output& output_;
  RestoreFlags flags_;
  RestoreSource source_;
  uint64_t from_ = 0;  // the token to begin at
  std::unique_ptr<client::Client> client_;
  std::optional<RestorePlan> plan_;
  wire::NodeStatus status_;
  NodeClock clock_;
  RestoredKeys preview_;
  std::optional<RestoreRecorder> recorder_;
  RestoreCompletion completion_;
};

ExitCode RunRestoreWithDownload(const GlobalOptions& global, RestoreFlags flags) {
  const auto download =
      std::make_shared<KeptDownload>(flags.location.WorkDirectory(), flags.despite_damage);
  flags.location.download = download;
  auto work = std::make_unique<RestoreWork>(global, flags);
  const ExitCode code = work->Run();
  const bool is_done = code == ExitCode::kOk && !flags.plan;
  if (is_done) download->ForgetLoans();
  work.reset();  // gives the lent files back
  if (is_done) return code;
  if (const std::string kept = download->Keep(); !kept.empty()) global.output.Aside(kept);
  return code;
}

void AddMomentOptions(Verb restore, RestoreFlags* flags) {
  restore.Take("--backup", &flags->id, "Backup to use [the newest, or the first that covers --at]")
      .Value("ID");
  restore
      .Take("--up-to", &flags->up_to,
            "Like --backup, but take the buckets that it does not cover from earlier backups")
      .Value("ID");
  restore
      .Take("--cluster", &flags->cluster,
            "Use the backups of the cluster with this id, which backup list shows. A name has its "
            "usual meaning")
      .Value("ID");
  const auto read_time = [flags](const std::string& text) -> Status {
    flags->at_latest = LowerCase(text) == "latest";
    if (flags->at_latest) return {};
    const auto second = ParseTypedTime(text, WallTimeNow());
    if (!second) return std::unexpected(second.error());
    flags->at = *second;
    return {};
  };
  restore
      .Read("--at", read_time,
            "Restore what has point_in_time=true as it was at this time: "
            "2026-03-01T10:41:55Z, 10:41 or 'yesterday 10:41' (local time without an offset), Unix "
            "seconds, '10m ago', latest, or a time copied from date or a log")
      .Value("TIME");
}

}  // namespace

void AddRestoreCommand(Verb backup) {
  const Verb restore = backup.Add(
      "restore",
      "Merge a backup into a running cluster of any size. Another cluster also gets the "
      "bucket properties, users and functions that it lacks; missing tables are created; existing "
      "settings stay, and so does newer data unless you pass --overwrite or --exact. A key that "
      "was "
      "deleted since the backup stays deleted, unless you pass --over-deletes");
  const auto run = std::make_shared<RestoreFlags>(RestoreFlags{.verb = restore});
  AddLocationOptions(restore,
                     "Backup directory or s3://BUCKET/PREFIX, one backup in it, or copies of all "
                     "nodes' data directories",
                     &run->location);
  AddDeletedObjectsOption(restore, &run->location);
  AddUploadOptions(restore, &run->location);
  AddWorkDirectoryOption(restore, &run->location);
  AddMomentOptions(restore, run.get());
  const Option bucket =
      restore.Take("--bucket", &run->bucket, "Only the keys and tables of this bucket")
          .Value("NAME");
  restore.Take("--table", &run->table, "Only this table")
      .Value("NAME")
      .Check(WrongWithTableName)
      .Excludes(bucket);
  restore
      .Take("--as", &run->as,
            "Restore that bucket's keys, or that table with TTL off, under this name")
      .Value("NAME")
      .Check([](const std::string& name) {
        return std::string(name.empty() ? "the name is empty" : "");
      });
  restore.Flag("--over-deletes", &run->options.over_deletes,
               "Also restore keys and items that were deleted after the backup");
  const Option overwrite = restore.Flag(
      "--overwrite", &run->options.overwrite,
      "Also replace values that have changed since the backup, and another cluster's own "
      "versions of functions; includes --over-deletes, and asks first");
  const Option exact =
      restore.Flag("--exact", &run->options.exact,
                   "Make the data equal to the backup's: includes --overwrite, and also deletes "
                   "keys that were created later. Clients are refused until it is complete");
  restore
      .Flag("--keep-newer", &run->keep_newer,
            "Exit with 0, not 7, if keys or functions that another cluster's clients wrote first "
            "take the place of the backup's")
      .Excludes(overwrite)
      .Excludes(exact);
  restore.Flag("--shift-expiry", &run->options.shift_expiry,
               "Give each restored key the time to live that it had at the backup's moment, even "
               "if it has expired since");
  restore.Flag("--plan", &run->plan,
               "List the settings that differ and what --overwrite or --exact would change, and "
               "change nothing");
  const Option keep = restore.Flag("--keep-settings", &run->keep_settings,
                                   "Restore only keys: no bucket properties, users or functions");
  restore
      .Flag(
          "--add-settings", &run->add_settings,
          "Add the backup's missing users and functions although they may have been dropped since")
      .Excludes(keep);
  restore.Flag(
      "--yes", &run->yes,
      "Do not ask before --overwrite or --exact changes values, --as merges into a table with "
      "items, or --add-settings adds users");
  restore.Flag("--another-cluster", &run->another_cluster,
               "Allow restoring into a cluster with a different name");
  restore
      .Flag("--despite-damage", &run->despite_damage,
            "Restore the readable parts of a damaged backup")
      .Excludes(exact);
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
  restore.Does([run](const GlobalOptions& global) { return RunRestoreWithDownload(global, *run); });
  AddAbandonCommand(backup);
}

}  // namespace eddy::tools
