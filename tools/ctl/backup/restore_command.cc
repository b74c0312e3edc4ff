// backup restore: its options, and the order of its steps.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/figures.h"
#include "base/limits.h"
#include "base/ordered_bucket.h"
#include "base/text.h"
#include "storage/identity.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/backup/restore_pass.h"
#include "tools/ctl/backup/restore_plan.h"
#include "tools/ctl/backup/restore_report.h"
#include "tools/ctl/backup/restore_source.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"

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

// Whether any member, even one that is down, may ignore leases. An old node reports no format.
bool MayHaveOldMembers(const wire::NodeStatus& status) {
  const auto format = std::ranges::find(status.counters, "now_common_format", &wire::Counter::name);
  return format == status.counters.end() || format->value < storage::kFormatOfRestoreLeases;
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
    auto keys = RunPass(flags_.options);
    return keys ? Complete(*std::move(keys)) : output_.Fail(keys.error());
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
    if (Status found = source_.Find(); !found) return output_.FailOutsideCluster(found.error());
    const auto status = ReachCluster();
    if (!status) return output_.Fail(status.error());
    flags_.options.has_old_members = MayHaveOldMembers(*status);
    CatchInterrupt();
    if (const auto ended = source_.Verify()) return ended;
    const Status opened = source_.Open();
    if (Interrupted()) return FailInterruptedRestore(output_);
    if (!opened) return output_.Fail(opened.error());
    const Status planned = plan_.emplace(global_, flags_, &source_).Make(*status);
    if (Interrupted()) return FailInterruptedRestore(output_);
    if (!planned) return output_.Fail(planned.error());
    return std::nullopt;
  }

  Result<wire::NodeStatus> ReachCluster() {
    auto client = OpenClient(global_, Routing::kReplicas, flags_.options.window + 1);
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

  Result<RestoredKeys> RunPass(RestoreOptions options) {
    const auto terms = AskTerms(global_);
    if (!terms) return std::unexpected(terms.error());
    options.now = [clock = terms->clock] { return clock.Now(); };
    options.buckets_now = terms->buckets;
    options.command = source_.Again().Text();
    return RestorePass(output_, flags_, *plan_, &source_, from_)
        .Run(client_.get(), std::move(options));
  }

  // What --overwrite would undo, in sentences. Compares every key, and writes nothing.
  Result<std::vector<std::string>> FindOverwritten() {
    std::vector<std::string> losses;
    if (!flags_.options.overwrite) return losses;
    RestoreOptions dry = flags_.options;
    dry.dry_run = true;
    dry.over_deletes = false;
    auto keys = RunPass(std::move(dry));
    if (!keys) return std::unexpected(keys.error());
    flags_.options.equal_collections = std::move(keys->equal_collections);
    if (keys->counts.failed > 0) {
      return Fail(Code::kUnavailable,
                  "nothing was restored: --overwrite could not read some keys. Check 'eddyctl "
                  "status', and that all nodes have the version of this eddyctl");
    }
    const auto add = [&](KeyOutcome outcome, std::string_view action) {
      const uint64_t count = keys->account.count(outcome);
      if (count == 0) return;
      losses.push_back(fmt::format("This {} {} key{}: {}.", action, FormatCount(count),
                                   count == 1 ? "" : "s", keys->account.Examples(outcome)));
    };
    add(KeyOutcome::kNewer, "replaces the current value of");
    add(KeyOutcome::kDeleted, "undoes the delete of");
    return losses;
  }

  ExitCode Complete(RestoredKeys keys) {
    RestoreCompletion completion;
    if (keys.complete && keys.counts.failed == 0 && !source_.LacksMachines(plan_->buckets_then())) {
      auto losses = plan_->ReopenLostBuckets(keys.withheld > 0, keys.unfilled);
      if (!losses) return output_.Fail(losses.error(), ExitCode::kPartial);
      completion.losses = *std::move(losses);
    }
    const bool are_keys_complete = keys.complete && keys.counts.failed == keys.counts.refused;
    const auto began = std::chrono::steady_clock::now();
    completion.indexes = plan_->RebuildIndexes(are_keys_complete);
    keys.elapsed += std::chrono::steady_clock::now() - began;
    completion.settings = plan_->ApplyAfterKeys(are_keys_complete);
    return RestoreReport(flags_, source_, *plan_, keys, completion).Print(output_);
  }

  const GlobalOptions& global_;
  const Output& output_;
  RestoreFlags flags_;
  RestoreSource source_;
  uint64_t from_ = 0;  // the token to begin at
  std::unique_ptr<client::Client> client_;
  std::optional<RestorePlan> plan_;
};

void AddMomentOptions(Verb restore, RestoreFlags* flags) {
  restore.Take("--backup", &flags->id, "Backup to use [the newest, or the first that covers --at]")
      .Value("ID");
  const auto read_time = [flags](const std::string& text) -> Status {
    const auto second = ParseTypedTime(text, WallTimeNow());
    if (!second) return std::unexpected(second.error());
    flags->at = *second;
    return {};
  };
  restore
      .Read("--at", read_time,
            "Restore what has point_in_time=true as it was at this time: "
            "2026-03-01T10:41:55Z, 10:41 or 'yesterday 10:41' (local time without an offset), Unix "
            "seconds, or '10m ago'")
      .Value("TIME");
}

}  // namespace

void AddRestoreCommand(Verb backup) {
  const Verb restore = backup.Add(
      "restore",
      "Merge a backup into a running cluster of any size. An empty cluster also gets the "
      "bucket properties, users and functions; missing tables are created; existing settings stay, "
      "and so does newer data unless you pass --overwrite. A key deleted since the backup stays "
      "deleted while its "
      "tombstone exists (reap_minutes), unless you pass --over-deletes");
  const auto run = std::make_shared<RestoreFlags>(RestoreFlags{.verb = restore});
  AddLocationOptions(restore,
                     "Backup directory or s3://BUCKET/PREFIX, one backup in it, or copies of all "
                     "nodes' data directories",
                     &run->location);
  AddDeletedObjectsOption(restore, &run->location);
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
               "Do not ask before --overwrite replaces values, --as merges into a table with "
               "items, or --add-settings adds users");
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
