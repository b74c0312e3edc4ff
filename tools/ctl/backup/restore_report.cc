#include "tools/ctl/backup/restore_report.h"

#include <unistd.h>

#include <chrono>
#include <ranges>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/interrupt.h"

namespace eddy::tools {

bool LeavesChoiceOpen(const RestoreFlags& flags, const RestorePlan& plan,
                      const RestoredKeys& keys) {
  return !flags.keep_newer &&
         (keys.displaced.count(KeyOutcome::kNewer) > 0 || !plan.settings().kept_functions.empty());
}

RestoreReport::RestoreReport(const RestoreFlags& flags, const RestoreSource& source,
                             const RestorePlan& plan, const RestoredKeys& keys,
                             const RestoreCompletion& completion)
    : flags_(flags),
      source_(source),
      plan_(plan),
      keys_(keys),
      completion_(completion),
      account_(keys.account) {
  account_.SetCommand(KeyOutcome::kNewer, OverwriteCommand().Text());
  account_.SetCommand(KeyOutcome::kDeleted, OverDeletesCommand().Text());
  if (!keys.continue_from) return;
  token_ = fmt::format("{:016x}", *keys.continue_from);
  account_.SetCommand(KeyOutcome::kFailed, source_.Again().With("--continue-from", *token_).Text());
}

CommandAgain RestoreReport::OverwriteCommand() const {
  CommandAgain overwrite =
      source_.Again().Without("--continue-from").Without("--keep-newer").With("--overwrite");
  // Without a terminal nobody could answer its question.
  if (isatty(STDIN_FILENO) == 0) overwrite.With("--yes");
  return overwrite;
}

CommandAgain RestoreReport::OverDeletesCommand() const {
  return source_.Again().Without("--continue-from").With("--over-deletes");
}

CommandAgain RestoreReport::KeepNewerCommand() const {
  return source_.Again().Without("--overwrite").With("--keep-newer");
}

void RestoreReport::PrintChoice(const Output& output) const {
  if (!NeedsChoice()) return;
  std::vector<std::string> names = plan_.settings().kept_functions;
  if (const uint64_t keys = keys_.displaced.count(KeyOutcome::kNewer); keys > 0) {
    names.push_back(fmt::format("{} key{} ({})", FormatCount(keys), keys == 1 ? "" : "s",
                                keys_.displaced.Examples(KeyOutcome::kNewer)));
  }
  output.Aside(fmt::format(
      "Incomplete: clients of this cluster wrote {} first, and that hides the backup's data.",
      Listed(names)));
  output.Aside(
      "Pass --overwrite to get the backup's data, or --keep-newer to accept this cluster's.");
  // Otherwise the advice on newer keys has that command.
  if (keys_.counts.newer == 0) output.Aside("To overwrite: " + OverwriteCommand().Text());
}

ExitCode RestoreReport::Print(const Output& output) const {
  const ExitCode code = ChooseExitCode();
  const auto ms = static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(keys_.elapsed).count());
  output.json() ? PrintJson(output, code, ms) : PrintText(output, ms);
  if (code != ExitCode::kOk && completion_.settings &&
      plan_.settings().after_keys.contains(kDefaultUserSetting)) {
    output.Aside(
        "The backup's rules for the user 'default' apply now. If they restrict it, the next "
        "command needs a login: add --user with one of the backup's users.");
  }
  return code;
}

ExitCode RestoreReport::ChooseExitCode() const {
  if (Interrupted()) return ExitCode::kInterrupted;
  if (!keys_.complete || keys_.counts.failed > 0 || !completion_.settings ||
      source_.LacksMachines(plan_.buckets_then()) || keys_.withheld > 0 || NeedsChoice() ||
      !keys_.deleted_or_lost.empty() || !source_.left_behind().empty() ||
      !completion_.losses.still_lost.empty() || !source_.time().left_out().empty() ||
      (flags_.options.over_deletes && account_.count(KeyOutcome::kUnchecked) > 0) ||
      plan_.is_half_restored() || !completion_.record || !completion_.regions ||
      completion_.unfinished || !completion_.indexes || !plan_.tables().refused().empty()) {
    return ExitCode::kPartial;
  }
  return source_.is_damaged() ? ExitCode::kUnhealthy : ExitCode::kOk;
}

void RestoreReport::PrintJson(const Output& output, ExitCode code, uint64_t ms) const {
  nlohmann::ordered_json object = {{"path", source_.path()},
                                   {"restored", keys_.counts.restored},
                                   {"tombstones", keys_.counts.tombstones},
                                   {"back", keys_.counts.back},
                                   {"items", keys_.counts.items},
                                   {"tables", plan_.tables().Names()},
                                   {"there", keys_.counts.there},
                                   {"newer", keys_.counts.newer},
                                   {"deleted_since", keys_.counts.deleted},
                                   {"expired", keys_.counts.expired},
                                   {"failed", keys_.counts.failed},
                                   {"withheld", keys_.withheld},
                                   {"refused_items", keys_.refused_items},
                                   {"outcomes", account_.ToJson()},
                                   {"warnings", plan_.tables().warnings()},
                                   {"settings_restored", plan_.settings().added},
                                   {"settings_differ", plan_.settings().differences},
                                   {"reopened", completion_.losses.reopened},
                                   {"still_lost", completion_.losses.still_lost},
                                   {"missing_nodes", source_.missing()},
                                   {"bad_rows", source_.reader().flaw_count()},
                                   {"complete", keys_.complete},
                                   {"elapsed_ms", ms},
                                   {"exit_code", static_cast<int>(code)}};
  for (const auto& [bucket, keys] : keys_.unfilled) {
    object["may_lack_data"].push_back(keys.Examples(KeyOutcome::kNewer));
  }
  for (const auto& [bucket, keys] : keys_.deleted_or_lost) {
    object["deleted_or_lost"][bucket] = keys.ToJson().at("newer");
    object["deleted_or_lost"][bucket]["command"] = OverDeletesCommand().Text();
  }
  for (const auto& [id, buckets] : source_.left_behind()) object["left_behind"][id] = buckets;
  if (flags_.at) object["at"] = FormatUnixSecond(*flags_.at);
  if (flags_.at) object["left_out"] = source_.time().left_out();
  object["uncovered_buckets"] = source_.uncovered();
  object["earlier_backups"] = nlohmann::ordered_json::array();
  for (const RestoreSource::Earlier& each : source_.earlier())
    object["earlier_backups"].push_back({{"path", each.backup.path}, {"buckets", each.buckets}});
  if (NeedsChoice()) {
    object["displaced"] = keys_.displaced.ToJson().at("newer");
    object["displaced"]["functions"] = plan_.settings().kept_functions;
    object["displaced"]["to_replace"] = OverwriteCommand().Text();
    object["displaced"]["to_keep"] = KeepNewerCommand().Text();
  }
  object["expired_since"] = keys_.counts.expired_since;
  if (flags_.options.overwrite && keys_.listed)
    object[flags_.options.exact ? "removed" : "later"] = keys_.later.count(KeyOutcome::kNewer);
  if (!keys_.listed) object["listing_error"] = keys_.listed.error().text;
  if (!completion_.record) object["record_error"] = completion_.record.error().text;
  if (!completion_.regions) object["regions_error"] = completion_.regions.error().text;
  if (completion_.unfinished)
    object["unfinished"] = insight::ToJson(std::vector{*completion_.unfinished}).front();
  if (token_) object["continue_from"] = *token_;
  if (!completion_.settings) object["settings_error"] = completion_.settings.error().text;
  if (!completion_.indexes) object["indexes_error"] = completion_.indexes.error().text;
  output.Json(object);
}

void RestoreReport::PrintText(const Output& output, uint64_t ms) const {
  for (const BackupFlaw& flaw : source_.reader().flaws()) {
    output.Aside(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
  }
  if (source_.reader().flaw_count() > 0) {
    output.Aside(
        fmt::format("{} rows could not be read; where another node had a good copy of a key, "
                    "that copy was restored",
                    FormatCount(source_.reader().flaw_count())));
  }
  if (keys_.counts.failed > kRestoreShownMax) {
    output.Aside(
        fmt::format("... and {} more", FormatCount(keys_.counts.failed - kRestoreShownMax)));
  }
  output.Line(fmt::format("{}, in {}.{:03} s", SayCounts(), ms / 1000, ms % 1000));
  if (const auto& lacking = source_.uncovered(); !lacking.empty() && source_.missing().empty()) {
    output.Aside(fmt::format("Incomplete: the lost keys of {} are not in {}.",
                             insight::SayBuckets(lacking, lacking.size()), source_.path()));
  } else if (source_.LacksMachines(plan_.buckets_then())) {
    output.Aside(fmt::format("Incomplete: writes that only {} held are not in {}.",
                             fmt::join(source_.missing(), ", "), source_.path()));
  }
  if (!source_.time().left_out().empty()) {
    output.Aside(
        fmt::format("Incomplete: no history of that time for {}. To see the covered times: eddyctl "
                    "backup list {}",
                    fmt::join(source_.time().left_out(), ", "), flags_.location.Words()));
  }
  if (!completion_.settings) {
    output.Aside(fmt::format("Not restored yet: {}: {}",
                             fmt::join(std::views::keys(plan_.settings().after_keys), ", "),
                             completion_.settings.error().text));
  }
  PrintLeftOut(output);
  PrintLosses(output);
  if (!completion_.indexes) output.Aside("Incomplete: " + completion_.indexes.error().text);
  PrintLeftovers(output);
  for (const std::string& line : account_.Advice()) output.Aside(line);
  PrintChoice(output);
  if (token_) {
    output.Aside(
        fmt::format("To continue: {}", source_.Again().With("--continue-from", *token_).Text()));
  }
}

void RestoreReport::PrintLeftovers(const Output& output) const {
  const RestoreOptions& options = flags_.options;
  const uint64_t later = keys_.later.count(KeyOutcome::kNewer);
  if (!keys_.listed && !Interrupted())
    output.Aside("The keys that were created later could not all be listed: " +
                 keys_.listed.error().text);
  if (options.overwrite && !options.exact && (later > 0 || !keys_.listed)) {
    if (later > 0)
      output.Aside("Created later, and kept: " + keys_.later.Examples(KeyOutcome::kNewer));
    output.Aside("Transactions that wrote such keys may now be split. To delete them too: " +
                 source_.Again()
                     .Without("--continue-from")
                     .Without("--overwrite")
                     .Without("--yes")
                     .With("--exact")
                     .Text());
  }
  if (const uint64_t expired = keys_.counts.expired_since; expired > 0 && !options.shift_expiry) {
    // Clients may be back by then, so it must not undo their writes without a question.
    CommandAgain again =
        source_.Again().Without("--continue-from").Without("--yes").Without("--exact");
    if (flags_.copies_bucket()) again.With("--overwrite");
    output.Aside(
        fmt::format("{} {} expired since that moment. To restore each with the time to live that "
                    "it had then: {}",
                    FormatCount(expired), expired == 1 ? "key has" : "keys have",
                    again.With("--shift-expiry").Text()));
  }
  if (!completion_.regions) {
    output.Aside(
        fmt::format("Incomplete: {}, so writes may still cross between the regions. Restore again "
                    "when 'eddyctl status' shows no lag.",
                    completion_.regions.error().text));
  }
  if (!completion_.record)
    output.Aside("The cluster has not recorded the end of this run: " +
                 completion_.record.error().text);
  if (const auto& left = completion_.unfinished) {
    output.Aside(fmt::format("The restore is unfinished{}. To abandon it: {}",
                             left->locked.empty() ? "" : ", and clients cannot use " + left->locked,
                             left->AbandonCommand()));
    if (!token_) output.Aside("To continue: " + left->continue_command);
  }
}

void RestoreReport::PrintLeftOut(const Output& output) const {
  for (const auto& [id, buckets] : source_.left_behind()) {
    CommandAgain later(flags_.verb);
    later.Without("--up-to").Without("--exact").Without("--continue-from");
    output.Aside(fmt::format(
        "Incomplete: backup {} has newer keys of {}, but may lack other writes or parts of their "
        "transactions. To add those keys anyway: {}",
        id, insight::SayBuckets({buckets.begin(), buckets.end()}, buckets.size()),
        later.With("--backup", id).Text()));
  }
  if (keys_.deleted_or_lost.empty()) return;
  for (const auto& [bucket, keys] : keys_.deleted_or_lost) {
    const uint64_t count = keys.count(KeyOutcome::kNewer);
    output.Aside(fmt::format("Incomplete: {} {} left out: {}", FormatCount(count),
                             count == 1 ? "key was" : "keys were",
                             keys.Examples(KeyOutcome::kNewer)));
  }
  output.Aside(
      "Their data may have been deleted or lost, and the tombstones that would tell are "
      "gone. To restore it, and so undo those deletes: " +
      OverDeletesCommand().Text());
  if (!completion_.losses.still_lost.empty())
    output.Aside("To continue without it: eddyctl cluster accept-loss --all");
}

void RestoreReport::PrintLosses(const Output& output) const {
  if (!completion_.losses.reopened.empty()) {
    output.Aside(fmt::format(
        "Reopened {}. What was written to the lost partitions after this backup is gone.",
        insight::SayBuckets(completion_.losses.reopened, completion_.losses.reopened.size())));
  }
  if (completion_.losses.still_lost.empty()) return;
  for (const std::string& reason : completion_.losses.reasons) output.Aside(reason);
  for (const auto& [bucket, keys] : keys_.unfilled) {
    output.Aside("May lack data of the backup: " + keys.Examples(KeyOutcome::kNewer));
    if (bucket == kBuiltInParent) {
      output.Aside("To replace them, and all other newer values: " + OverwriteCommand().Text());
    } else {
      output.Aside("To replace them, and all other newer values of their bucket: " +
                   OverwriteCommand().With("--bucket", bucket).Text());
    }
    output.Aside("To keep them as they are: eddyctl cluster accept-loss " + ShellQuoted(bucket));
  }
  if (!source_.command_before_loss().empty()) {
    output.Aside("To restore the last backup from before the loss: " +
                 source_.command_before_loss());
  }
  output.Aside("'eddyctl doctor' says how to continue without the lost keys.");
}

std::string RestoreReport::SayCounts() const {
  std::string text = keys_.counts.back == 0
                         ? std::string("no keys restored")
                         : fmt::format("{} key{} restored", FormatCount(keys_.counts.back),
                                       keys_.counts.back == 1 ? "" : "s");
  const auto add = [&](uint64_t count, std::string_view what) {
    if (count > 0) text += fmt::format(", {} {}", FormatCount(count), what);
  };
  if (keys_.counts.back == 0 && !plan_.tables().tables().empty()) text.clear();
  if (!plan_.tables().tables().empty()) {
    const uint64_t items = account_.count(KeyOutcome::kRestored) - keys_.counts.back;
    text += fmt::format("{}{} item{} of tables restored", text.empty() ? "" : ", ",
                        FormatCount(items), items == 1 ? "" : "s");
  }
  add(account_.count(KeyOutcome::kEqual), "already present");
  add(account_.count(KeyOutcome::kUnchecked),
      "merged without a comparison because they could not be read");
  add(keys_.counts.newer, "kept because they are newer");
  add(keys_.counts.deleted, "deleted since the backup and not restored");
  add(keys_.later.count(KeyOutcome::kNewer),
      flags_.options.exact ? "deleted to match the backup" : "created later and kept");
  // With --exact, those that had been written again are in the count above.
  if (!flags_.options.exact) add(keys_.counts.tombstones, "deleted in the backup");
  add(keys_.withheld, "withheld because of their regions");
  add(keys_.refused_items, "in tables that were not restored");
  add(keys_.counts.expired, "skipped because they had expired");
  if (const uint64_t since = keys_.counts.expired_since;
      since > 0 && since < keys_.counts.expired) {
    text += fmt::format(" ({} of them since the backup)", FormatCount(since));
  }
  return fmt::format("{}{}, {} failed", keys_.complete ? "" : "stopped before the end: ", text,
                     FormatCount(keys_.counts.failed));
}

}  // namespace eddy::tools
