// backup restore: the records of a backup joined with what a cluster holds
// (tools/backup/restore.h).
#include <poll.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "storage/key.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_log_check.h"
#include "tools/backup/backup_check.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/copied_directories.h"
#include "tools/backup/restore.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/command_again.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"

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
  std::optional<std::string> continue_from;
  uint64_t rate = 0;  // records a second; 0: as fast as can be
  bool another_cluster = false;
  bool despite_damage = false;
  bool unverified = false;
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
  }

  ExitCode Run() {
    if (Status ready = Prepare(); !ready) return output_.Fail(ready.error());
    CatchInterrupt();
    if (local_ && (!run_.unverified || local_->is_copy())) {
      if (const auto failed = CheckFirst()) return *failed;
    }
    SayDifferences();
    if (Status opened = OpenReader(); !opened) return output_.Fail(opened.error());
    Send();
    return Report();
  }

 private:
  Status Prepare() {
    if (run_.continue_from) {
      const auto token = TokenFrom(*run_.continue_from);
      if (!token) return std::unexpected(token.error());
      from_ = storage::FirstKeyOf(*token);
    } else {
      from_ = storage::FirstKeyOf(0);
    }
    if (Status found = FindSource(); !found) return found;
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
    const auto terms = AskTerms(global_);
    if (!terms) return std::unexpected(terms.error());
    run_.options.now = [clock = terms->clock] { return clock.Now(); };
    differences_ = buckets_.DifferencesFrom(terms->buckets);
    run_.options.buckets_then = buckets_.known() ? buckets_ : terms->buckets;
    run_.options.buckets_now = terms->buckets;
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
      ++damaged_logs_;
      output_.Aside(fmt::format(
          "BAD: {}: its write-ahead log is damaged: its last writes may be missing", copy.name));
    }
    return {};
  }

  void SayDifferences() {
    if (differences_.empty()) return;
    output_.Aside(
        "Bucket settings here differ from those in the backup. Keys are restored as they were read "
        "there; for new writes to behave the same, change these settings:");
    for (const std::string& difference : differences_) output_.Aside("  " + difference);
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
    if (!loaded) return output_.Fail(loaded.error());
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

  Status OpenReader() {
    std::vector<BackupReader::Directory> directories;
    for (const CopiedDirectory& node : directories_) {
      auto engine = storage::RocksEngine::OpenToRead(node.path);
      if (engine) {
        directories.push_back({.name = node.name, .engine = std::move(*engine)});
      } else if (run_.despite_damage) {
        output_.Aside(fmt::format("BAD: {}: {}", node.name, engine.error().text));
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

  void Send() {
    Progress progress("records", RestoreShowsProgress(output_));
    Restore restore(
        run_.options,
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
    first_failed_ = restore.first_failed();
    elapsed_ = Clock::now() - began;
  }

  std::optional<BackupRecord> NextWanted() {
    while (!Interrupted()) {
      auto next = reader_->Next();
      if (!next || run_.bucket.empty()) return next;
      const auto named = storage::DecodeKey(next->key);
      if (named && named->bucket == run_.bucket) return next;
    }
    return std::nullopt;
  }

  void ShowFailed(Progress* progress, const std::string& key, const Error& error) {
    if (shown_++ >= kShownMax) return;
    progress->Hide();
    const auto named = storage::DecodeKey(key);
    output_.Aside(fmt::format("{} in bucket {}: {}: {}", Quoted(named->key), Quoted(named->bucket),
                              CodeName(error.code), error.text));
  }

  ExitCode Report() {
    ExitCode code = ExitCode::kOk;
    if (Interrupted()) {
      code = ExitCode::kInterrupted;
    } else if (!complete_ || counts_.failed > 0) {
      code = ExitCode::kPartial;
    } else if (reader_->flaw_count() > 0 || damaged_logs_ > 0) {
      code = ExitCode::kUnhealthy;
    }
    // All before this is there.
    std::optional<std::string> from;
    if (!complete_) from = TokenText(last_taken_.value_or(from_));
    if (first_failed_ && (!from || TokenText(*first_failed_) < *from)) {
      from = TokenText(*first_failed_);
    }
    const auto ms = static_cast<uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(elapsed_).count());
    if (output_.json()) {
      Json object = {{"path", path_},
                     {"restored", counts_.restored},
                     {"tombstones", counts_.tombstones},
                     {"back", counts_.back},
                     {"there", counts_.there},
                     {"newer", counts_.newer},
                     {"deleted_since", counts_.deleted},
                     {"expired", counts_.expired},
                     {"failed", counts_.failed},
                     {"settings_differ", differences_},
                     {"bad_rows", reader_->flaw_count()},
                     {"complete", complete_},
                     {"elapsed_ms", ms},
                     {"exit_code", static_cast<int>(code)}};
      if (from) object["continue_from"] = *from;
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
    if (counts_.deleted > 0) {
      output_.Aside(fmt::format("To also restore keys deleted since the backup: {}",
                                Again().With("--over-deletes").Text()));
    }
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
    add(counts_.there, "already present");
    add(counts_.newer, "kept because they are newer");
    add(counts_.deleted, "deleted since the backup and not restored");
    add(counts_.tombstones, "deleted in the backup");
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
  BucketSettings buckets_;  // as they were; of an old backup not known
  std::vector<std::string> differences_;
  uint64_t damaged_logs_ = 0;
  std::unique_ptr<client::Client> client_;
  std::optional<BackupReader> reader_;
  std::optional<std::string> last_taken_;  // its key
  bool complete_ = false;                  // every record was taken
  RestoreCounts counts_;
  std::optional<std::string> first_failed_;
  Clock::duration elapsed_{};
  uint64_t shown_ = 0;
};

}  // namespace

void AddRestoreCommand(Verb backup) {
  const Verb restore =
      backup.Add("restore",
                 "Merge a backup into a running cluster of any size. Newer data is never "
                 "overwritten. A key deleted since the backup stays deleted while its tombstone "
                 "exists (reap_minutes), unless you pass --over-deletes");
  const auto run = std::make_shared<RestoreRun>(RestoreRun{.verb = restore});
  AddLocationOptions(restore,
                     "Backup directory or s3://BUCKET/PREFIX, one backup in it, or copies of all "
                     "nodes' data directories",
                     &run->location);
  AddWorkDirectoryOption(restore, &run->location);
  restore.Take("--backup", &run->id, "Backup to use [the newest]").Value("ID");
  restore.Take("--bucket", &run->bucket, "Only the keys of this bucket").Value("NAME");
  restore.Flag("--over-deletes", &run->options.over_deletes,
               "Also restore keys that were deleted after the backup");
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
