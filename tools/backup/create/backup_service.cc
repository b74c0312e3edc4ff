#include "tools/backup/create/backup_service.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "tools/backup/create/background_verifier.h"
#include "tools/backup/create/backup_reports.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

class BackupService {
 public:
  BackupService(const GlobalOptions& global, BackupServiceOptions options)
      : given_(global),
        options_(std::move(options)),
        verifier_(location(), options_.verify_every) {}

  ExitCode Run() {
    Span retry = kRetryMin;
    for (bool is_first = true; !Interrupted(); is_first = false) {
      const Steady::time_point began = Steady::now();
      const Result<Span> next = RunRound(is_first);
      if (std::exchange(has_made_backup_, false)) NoteRound(Steady::now() - began);
      if (next) {
        retry = kRetryMin;
        WaitUntil(began + *next);
        continue;
      }
      NoteFailure("no backup was made", next.error());
      const Code code = next.error().code;
      if (is_first && (code == Code::kInvalidArgument || code == Code::kDenied ||
                       code == Code::kWrongCluster || code == Code::kUnsupported))
        return ExitCodeOf(code);
      WaitUntil(Steady::now() + Jittered(std::min(retry, options_.every)));
      retry = std::min(2 * retry, kRetryMax);
    }
    return ExitCode::kOk;
  }

 private:
  using Steady = std::chrono::steady_clock;
  using Span = std::chrono::milliseconds;
  using Fields = nlohmann::ordered_json;

  static constexpr Span kRetryMin = std::chrono::seconds(1);
  static constexpr Span kRetryMax = std::chrono::seconds(30);

  // So that two copies which have collided do not collide again.
  static Span Jittered(Span most) {
    std::random_device random;
    return Span(std::uniform_int_distribution<int64_t>(most.count() / 2, most.count())(random));
  }

  const BackupLocation& location() const { return options_.creation.location; }

  // Returns the time from its start to that of the next round.
  Result<Span> RunRound(bool is_first) {
    const auto status = Connect();
    if (!status) return std::unexpected(status.error());
    const auto place = OpenBackupPlace(location());
    if (!place) return std::unexpected(place.error());
    const auto list = (*place)->List();
    // The first backup creates a directory, and repeats any other error of that kind.
    if (!list && list.error().code != Code::kInvalidArgument) return std::unexpected(list.error());
    const std::vector<FoundBackup> earlier = list.value_or(BackupList()).backups;
    const BackupManifest* const newest =
        !earlier.empty() && earlier.back().manifest ? &*earlier.back().manifest : nullptr;
    if (const auto wait = newest != nullptr ? WaitBehind(*newest, *status, is_first) : std::nullopt)
      return *wait;
    const auto made = Create();
    PinForRestores(earlier, *status);
    if (!made) {
      // The destination may be full of what failed rounds have left.
      if (made.error().code == Code::kIo && newest != nullptr && newest->id == last_id_)
        Thin(place->get(), *newest, *status);
      return std::unexpected(made.error());
    }
    has_made_backup_ = true;
    RecallVerification(earlier, *status);
    verifier_.Offer(*made);
    WarnOfUnreadable(earlier);
    Thin(place->get(), *made->manifest, *status);
    return options_.every;
  }

  void WarnOfUnreadable(const std::vector<FoundBackup>& backups) const {
    for (const FoundBackup& backup : backups) {
      if (backup.manifest) continue;
      Log("warning",
          fmt::format("a backup with an unreadable manifest stays until you delete it: {}",
                      backup.manifest.error().text),
          {{"path", backup.path}});
    }
  }

  // A restore that continues needs the backup with which it began. Later ones are thinned, because
  // the restore may have been forgotten.
  void PinForRestores(const std::vector<FoundBackup>& backups, const wire::NodeStatus& status) {
    const std::optional<size_t> restores = CountRestores(status);
    if (std::exchange(restores_, restores) == restores) return;
    restore_pins_.clear();
    if (restores == 0U) return;
    for (const FoundBackup& backup : backups) {
      if (backup.manifest) restore_pins_.push_back(backup.manifest->id);
    }
  }

  // Through the given nodes, which may be a new cluster by now, or else through the last members.
  Result<wire::NodeStatus> Connect() {
    GlobalOptions fresh = given_;
    fresh.access = MakeClusterAccess();
    for (const auto& reload : given_.credential_reloads) {
      if (const Status loaded = reload(&fresh); !loaded) return std::unexpected(loaded.error());
    }
    auto status = AskStatus(fresh);
    if ((!status || !status->ready) && cluster_) {
      GlobalOptions others = fresh;
      others.access = cluster_->access;
      others.nodes = member_addresses_;
      others.tls_name.clear();
      if (auto other = AskStatus(others)) {
        status = std::move(other);
        fresh.access = others.access;
        fresh.nodes = {client::ToString(AddressOfSelf(*status))};
        fresh.tls_name.clear();
      }
    }
    if (!status) return status;
    if (AddressOfSelf(*status).host.empty())
      return Fail(Code::kUnavailable,
                  fmt::format("node {} is not a member of a cluster", status->name));
    cluster_ = std::make_unique<GlobalOptions>(fresh);
    member_addresses_.clear();
    for (const wire::MemberStatus& member : MembersByName(*status))
      member_addresses_.push_back(client::ToString(AddressOf(member)));
    return status;
  }

  Fields Ask(const wire::NodeStatus& status, const std::string& call) const {
    return AskJson(*cluster_, AddressOfSelf(status), call, Fields::object())
        .value_or(Fields::object());
  }

  // The unfinished ones; nullopt: the node does not say.
  std::optional<size_t> CountRestores(const wire::NodeStatus& status) const {
    const Fields process = Ask(status, "process.show");
    if (process.empty()) return std::nullopt;
    return process.value("restores", Fields()).size();
  }

  bool IsEmpty(const wire::NodeStatus& status) const {
    return std::ranges::none_of(AskMemberViews(*cluster_, status),
                                [](const insight::NodeView& view) {
                                  return view.status && view.status->keys_estimate > 0;
                                });
  }

  // How long the destination's newest backup puts off the next one; nullopt: it does not.
  std::optional<Span> WaitBehind(const BackupManifest& newest, const wire::NodeStatus& status,
                                 bool is_first) {
    if (newest.cluster != status.cluster) return std::nullopt;
    BackupManifest own;
    own.identity = AskClusterIdentity(*cluster_, status);
    for (const wire::MemberStatus& member : status.members) own.nodes.emplace_back().id = member.id;
    if (!newest.IsOfSameCluster(own)) {
      last_id_.clear();
      // Otherwise a restore would have to ask which of the two clusters is meant.
      if (CountRestores(status).value_or(0) == 0 && !IsEmpty(status)) return std::nullopt;
      Log("waiting",
          fmt::format("waiting until this new cluster has data. To restore an "
                      "earlier one: eddyctl backup restore {}",
                      location().Words()),
          {{"id", newest.id}});
      return std::min(options_.every, kRetryMax);
    }
    // Each backup counts once, so a wrong clock costs at most one round.
    const bool is_new = std::exchange(last_id_, newest.id) != newest.id;
    if (is_first || !is_new) return std::nullopt;
    const WallTime now = AskClock(*cluster_).value_or(NodeClock()).Now();
    const Span age = std::max<Span>(now - newest.created_at, Span(0));
    if (age >= options_.every) return std::nullopt;
    Log("skipped", fmt::format("another eddyctl has just made backup {}", newest.id),
        {{"id", newest.id}});
    return options_.every - age + Jittered(options_.every / 5);
  }

  Result<FoundBackup> Create() {
    const Steady::time_point began = Steady::now();
    BackupCreation creation(*cluster_, options_.creation);
    Status made = creation.AskCluster();
    if (made) made = creation.Make();
    if (!made) return std::unexpected(made.error());
    const BackupManifest& manifest = creation.manifest();
    last_id_ = manifest.id;
    const int64_t ms = (Steady::now() - began) / Span(1);
    Log("backup",
        fmt::format("made backup {}{}: {}, {} of it new, in {} ms", manifest.id,
                    manifest.without.empty() ? "" : " without " + Listed(manifest.without),
                    FormatBytes(manifest.bytes()), FormatBytes(creation.fetched_bytes()), ms),
        {{"id", manifest.id},
         {"path", creation.path()},
         {"began_ms", manifest.created_at.time_since_epoch().count()},
         {"bytes", manifest.bytes()},
         {"fetched_bytes", creation.fetched_bytes()},
         {"without", manifest.without},
         {"has_all_writes", creation.HasAllWrites()},
         {"elapsed_ms", ms}});
    ReportVerification();
    for (const std::string& warning : creation.Warnings())
      Log("warning", warning, {{"id", manifest.id}});
    if (!creation.Counts()) {
      NoteFailure("the new backup does not count as a good one",
                  {Code::kUnavailable, fmt::format("without {}, it may lack acknowledged writes",
                                                   Listed(manifest.without))});
    }
    return FoundBackup{.path = creation.path(), .manifest = manifest};
  }

  void Thin(BackupPlace* place, const BackupManifest& newest, const wire::NodeStatus& status) {
    // Nodes expire their histories by their own clocks.
    constexpr std::chrono::minutes kExpirySlack{1};
    constexpr int64_t kUndoHoursMax = 840;
    const std::chrono::hours window(Ask(status, "undo.show").value("undo_hours", kUndoHoursMax));
    std::vector<std::string> pinned = verifier_.PinnedIds();
    pinned.insert(pinned.end(), restore_pins_.begin(), restore_pins_.end());
    const auto report = place->Prune(
        {.keep = options_.keep,
         .progress = [](uint64_t /*done*/, uint64_t /*total*/) { return !Interrupted(); },
         .periods = options_.periods,
         .thinning =
             Thinning{.newest_id = newest.id,
                      .pinned_ids = std::move(pinned),
                      .covered_from = UnixSecondOf(newest.created_at - window + kExpirySlack),
                      .adopts = options_.adopts}});
    if (!report) {
      NoteFailure("old backups were not removed", report.error());
      return;
    }
    for (const std::string& warning : report->warnings) given_.output.Aside(warning);
    if (options_.adopts) Adopt(place, report->unmarked_ids);
    const std::vector<std::string> unmarked =
        options_.adopts ? std::vector<std::string>() : report->unmarked_ids;
    if (report->removed.empty() && unmarked.empty()) return;
    const std::string left_alone =
        unmarked.empty() ? ""
                         : fmt::format(
                               "; {} of the kept ones lack the mark of a service, and stay "
                               "until --adopt is passed",
                               FormatCount(unmarked.size()));
    Log("pruned",
        fmt::format("thinned out the backups: {} removed, {} kept, {} freed{}",
                    report->removed.size(), report->kept.size(), FormatBytes(report->freed_bytes),
                    left_alone),
        {{"removed", report->removed},
         {"kept", report->kept},
         {"unmarked", unmarked},
         {"freed_bytes", report->freed_bytes}});
  }

  // So that a service without the flag goes on thinning them out.
  void Adopt(BackupPlace* place, const std::vector<std::string>& ids) const {
    for (const std::string& id : ids) {
      const Status marked = SetBackupMark(place->store_of_marks(), id, BackupMark::kService);
      if (!marked) return NoteFailure("old backups were not adopted", marked.error());
    }
  }

  void WaitUntil(Steady::time_point end) {
    constexpr Span kCheckEvery{100};
    for (; !Interrupted();
         std::this_thread::sleep_until(std::min(end, Steady::now() + kCheckEvery))) {
      if (auto outcome = verifier_.TakeOutcome()) NoteVerification(*std::move(outcome));
      if (Steady::now() >= end) return;
    }
  }

  void NoteRound(Steady::duration took) const {
    const auto seconds = static_cast<uint64_t>(took / std::chrono::seconds(1));
    const uint64_t every_seconds = options_.creation.every_seconds;
    ReportToCluster(*cluster_,
                    {.round = insight::BackupEvent{.at = WallTimeNow(),
                                                   .destination = location().path,
                                                   .every_seconds = every_seconds,
                                                   .took_seconds = seconds}},
                    nullptr);
    if (seconds <= every_seconds) return;
    Log("slow",
        fmt::format("this round took {}, which is longer than --every ({}), so losing all "
                    "nodes can cost the writes of {}",
                    FormatSeconds(seconds), FormatSeconds(every_seconds),
                    FormatSeconds(2 * seconds)),
        {{"took_seconds", seconds}, {"loss_seconds", 2 * seconds}});
  }

  // So that a restart of the service does not download a whole backup again.
  void RecallVerification(const std::vector<FoundBackup>& backups, const wire::NodeStatus& status) {
    const auto view =
        insight::BackupView::OfProcesses(std::vector<Fields>(1, Ask(status, "process.show")));
    if (!view || !view->record.verified || view->IsDamaged()) return;
    const insight::BackupEvent& last = *view->record.verified;
    const bool is_here = std::ranges::any_of(backups, [&](const FoundBackup& backup) {
      return backup.manifest && backup.manifest->id == last.id;
    });
    if (is_here && last.destination == location().path)
      verifier_.ContinueAfter(last.id, std::chrono::seconds(view->AgeSeconds(last)));
  }

  void NoteVerification(BackgroundVerifier::Outcome outcome) {
    const BackupManifest& backup = *outcome.backup.manifest;
    verification_error_.reset();
    if (!outcome.flaws) {
      verification_error_ = outcome.flaws.error();
      ReportVerification();
      return;
    }
    const insight::BackupEvent event = VerificationOf(location(), backup, *outcome.flaws);
    unreported_.emplace(event, backup);
    ReportVerification();
    if (outcome.flaws->empty()) {
      Log("verified", fmt::format("verified backup {}: every checksum is right", backup.id),
          {{"id", backup.id}});
      return;
    }
    const auto place = OpenBackupPlace(location());
    const Status marked = place
                              ? MarkDamagedFiles((*place)->store_of_marks(), backup, *outcome.flaws)
                              : Status(std::unexpected(place.error()));
    if (!marked) Log("warning", marked.error().text, {{"id", backup.id}});
    // Files are named NODE/FILE, and rows NODE: KEY.
    const bool is_of_file = event.error.find('/') < event.error.find(':');
    Log("damaged",
        fmt::format("backup {} is damaged ({}); {}", backup.id, event.error,
                    is_of_file ? "the next round fetches the damaged files again"
                               : "the damage is on that node: run eddyctl doctor"),
        {{"id", backup.id}});
  }

  // Also after each backup, because that clears a failure, and the cluster may have been down.
  void ReportVerification() {
    if (verification_error_)
      NoteFailure("the last verification did not finish", *verification_error_);
    if (unreported_ &&
        ReportToCluster(*cluster_, {.verified = unreported_->first}, &unreported_->second))
      unreported_.reset();
  }

  void NoteFailure(std::string_view what, const Error& error) const {
    if (Interrupted()) return;
    const std::string text = fmt::format("{}: {}", what, error.text);
    // If another eddyctl stays in the way, the backup becomes overdue.
    const bool gives_way = error.code == Code::kConflict && !error.text.contains("archived");
    if (cluster_ && !gives_way) {
      ReportToCluster(*cluster_,
                      {.failed =
                           insight::BackupEvent{
                               .at = WallTimeNow(), .destination = location().path, .error = text}},
                      nullptr);
    }
    Log(gives_way ? "skipped" : "failed", text, {{"code", CodeName(error.code)}});
  }

  void Log(std::string_view event, const std::string& text, const Fields& fields) const {
    const Output& output = given_.output;
    const std::string time = FormatWallTime(WallTimeNow());
    if (output.json()) {
      Fields line = {{"time", time}, {"event", event}, {"text", text}};
      line.update(fields);
      output.Line(line.dump(-1, ' ', false, Fields::error_handler_t::replace));
    } else if (event == "failed" || event == "damaged") {
      output.Aside(fmt::format("{} ERROR: {}", time, text));
    } else if (event == "warning" || event == "slow") {
      output.Aside(fmt::format("{} WARNING: {}", time, text));
    } else if (!output.quiet()) {
      output.Advice(fmt::format("{} {}", time, text));
    }
    (void)std::fflush(stdout);
  }

  const GlobalOptions& given_;
  BackupServiceOptions options_;
  BackgroundVerifier verifier_;
  bool has_made_backup_ = false;            // in this round
  std::unique_ptr<GlobalOptions> cluster_;  // with which it was last reached; null: never
  std::vector<std::string> member_addresses_;
  std::string last_id_;                 // of the newest backup that was made or seen
  std::optional<size_t> restores_ = 0;  // as last counted
  std::vector<std::string> restore_pins_;
  std::optional<Error> verification_error_;
  std::optional<std::pair<insight::BackupEvent, BackupManifest>> unreported_;  // a verification
};

}  // namespace

ExitCode RunBackupService(const GlobalOptions& global, BackupServiceOptions options) {
  if (std::min(options.every, options.verify_every) < std::chrono::seconds(1) ||
      std::max(options.every, options.verify_every) > std::chrono::days(366)) {
    return global.output.Fail(
        {Code::kInvalidArgument,
         "--every and --verify-every take a time from one second to one year, such as 5m"});
  }
  CreationOptions& creation = options.creation;
  if (const auto place = OpenBackupPlace(creation.location); !place)
    return global.output.FailOutsideCluster(place.error());
  creation.unverified = true;
  creation.every_seconds =
      static_cast<uint64_t>(std::chrono::ceil<std::chrono::seconds>(options.every).count());
  creation.location.lease_holder = RandomHex(4);
  CatchInterrupt();
  CatchHangUp();
  return BackupService(global, std::move(options)).Run();
}

}  // namespace eddy::tools
