// backup create, run, list, verify, prune and keygen.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "ring/machine_count.h"
#include "server/insight/verdict/bucket_names.h"
#include "storage/rocks/durable_file.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/catalog/backup_order.h"
#include "tools/backup/covered_times.h"
#include "tools/backup/create/backup_check.h"
#include "tools/backup/create/backup_creation.h"
#include "tools/backup/create/backup_reports.h"
#include "tools/backup/create/backup_service.h"
#include "tools/backup/create/backup_transfer.h"
#include "tools/backup/create/backup_verification.h"
#include "tools/backup/store/encryption.h"
#include "tools/ctl/backup/pin_commands.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

bool ShowsProgress(const Output& output) {
  return output.err_is_terminal() && !output.quiet() && !output.json();
}

std::string Plural(uint64_t count, const std::string& noun) {
  return fmt::format("{} {}{}", FormatCount(count), noun, count == 1 ? "" : "s");
}

Json FlawsObject(const std::vector<BackupFlaw>& flaws) {
  Json list = Json::array();
  for (const BackupFlaw& flaw : flaws) {
    list.push_back({{"where", flaw.where}, {"what", flaw.what}});
  }
  return list;
}

ExitCode ExitCodeAfterInterrupt(const Error& error) {
  return Interrupted() ? ExitCode::kInterrupted : ExitCodeOf(error.code);
}

// ---- create

ExitCode ReportCreation(const Output& output, const BackupCreation& creation,
                        const BackupLocation& location, Clock::time_point began) {
  const BackupManifest& manifest = creation.manifest();
  const std::vector<BackupSource>& sources = creation.sources();
  const std::vector<BackupFlaw>& flaws = creation.flaws();
  const auto rows = manifest.rows();
  const auto ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began).count();
  const uint64_t fetched = creation.fetched_bytes();
  for (const std::string& warning : creation.Warnings()) output.Aside("WARNING: " + warning);
  if (output.json()) {
    Json nodes = Json::array();
    for (size_t i = 0; i < sources.size(); ++i) {
      const BackupFetch& fetch = *sources[i].fetch;
      nodes.push_back({{"name", sources[i].name},
                       {"files", fetch.files().size()},
                       {"bytes", fetch.bytes_total()},
                       {"fetched_bytes", fetch.bytes_fetched()},
                       {"kept_files", fetch.files_kept()},
                       {"kept_bytes", fetch.bytes_kept()},
                       {"rows", RowsObject(manifest.nodes[i].rows)}});
    }
    output.Json({{"id", manifest.id},
                 {"path", creation.path()},
                 {"cluster", manifest.cluster},
                 {"bytes", manifest.bytes()},
                 {"fetched_bytes", fetched},
                 {"nodes", std::move(nodes)},
                 {"without", manifest.without},
                 {"has_all_writes", creation.HasAllWrites()},
                 {"flaws", FlawsObject(flaws)},
                 {"elapsed_ms", ms}});
  } else {
    output.Line(fmt::format(
        "{}: {} of cluster {}, {}, {} of it fetched{}", creation.path(),
        Plural(ring::CountMachines(manifest.nodes, &BackupNode::name), "node"), manifest.cluster,
        FormatBytes(manifest.bytes()), FormatBytes(fetched),
        rows
            ? fmt::format("; {} rows, every checksum {}", FormatCount(rows->records + rows->hints),
                          flaws.empty() ? "right" : "right except those below")
            : output.Typed("; to check the rows, run: eddyctl backup verify ") + location.Words()));
    for (const BackupFlaw& flaw : flaws) {
      output.Line(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
    }
    if (!flaws.empty()) {
      output.Aside(
          "The corruption is on the node itself; the backup also holds the other replicas' "
          "copies. Check eddyctl status, and make another backup after the node has repaired the "
          "records.");
    }
  }
  return flaws.empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
}

ExitCode RunCreate(const GlobalOptions& global, CreationOptions options) {
  const Output& output = global.output;
  const Clock::time_point began = Clock::now();
  options.shows_progress = ShowsProgress(output);
  BackupCreation creation(global, options);
  if (Status asked = creation.AskCluster(); !asked) return output.Fail(asked.error());
  CatchInterrupt();
  const Status made = creation.Make();
  if (made) return ReportCreation(output, creation, options.location, began);
  const ExitCode code = ExitCodeAfterInterrupt(made.error());
  std::vector<std::string> details;
  if (creation.has_begun()) {
    details.push_back(
        fmt::format("The backup is incomplete, and is listed as {}{}. The next `backup create` "
                    "reuses the files stored so far.",
                    creation.path(), kPartialSuffix));
  }
  return creation.node_failed() ? output.Fail(made.error(), code, details)
                                : output.FailOutsideCluster(made.error(), code, details);
}

// Those that `create` and `run` share.
void AddCreationOptions(Verb verb, const std::string& about, CreationOptions* options) {
  AddLocationOptions(verb, about, &options->location);
  AddUploadOptions(verb, &options->location);
  verb.Take("--without", &options->without,
            "Skip this node, even if the others lack some acknowledged writes")
      .List()
      .Value("NAME");
  verb.Take("--rate", &options->rate_mib,
            "Limit the transfer to this many MiB a second, for all nodes together")
      .Value("MIB");
}

// ---- list and verify

void AddClusterOfBackupsOption(Verb verb, std::string* cluster) {
  verb.Take("--cluster", cluster, "Only the backups of the cluster with this id or name")
      .Value("ID");
}

// An unreadable backup stays if it may be that cluster's. `cluster` is an id or a name, or empty
// for all.
Status KeepBackupsOfCluster(const std::string& cluster, const BackupLocation& location,
                            BackupList* list) {
  if (cluster.empty()) return {};
  const bool is_id = std::ranges::count(list->backups, cluster, &FoundBackup::cluster_id) > 0;
  const size_t others = std::erase_if(list->backups, [&](const FoundBackup& backup) {
    if (is_id) return !backup.cluster_id.empty() && backup.cluster_id != cluster;
    return backup.manifest && backup.manifest->cluster != cluster;
  });
  const auto is_readable = [](const FoundBackup& backup) { return backup.manifest.has_value(); };
  if (is_id || others == 0 || std::ranges::any_of(list->backups, is_readable)) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("no backup is of cluster {}; to see the ids: eddyctl backup list {}",
                          Quoted(cluster), location.Words()));
}

// By cluster id.
std::map<std::string, std::string> PathsOfNewestBackups(const BackupList& list) {
  std::map<std::string, std::string> paths;
  for (const FoundBackup& backup : list.backups) {
    if (backup.manifest) paths[backup.cluster_id] = backup.path;
  }
  return paths;
}

// ---- list

std::vector<std::string> BucketsNotCoveredBy(const FoundBackup& backup) {
  std::vector<std::string> names;
  for (const auto& [name, coverage] : backup.notes.buckets) {
    if (!coverage.is_covered) names.push_back(name);
  }
  return names;
}

std::string RemarksOnBackup(const FoundBackup& backup, const BackupMarks& marks) {
  const BackupManifest& manifest = *backup.manifest;
  std::vector<std::string> remarks;
  if (IsMisdated(manifest))
    remarks.push_back("named by a wrong clock, and made " + FormatWallTime(manifest.created_at));
  if (marks.Has(manifest.id, BackupMark::kPin)) remarks.emplace_back("pinned");
  if (marks.Has(manifest.id, BackupMark::kService)) remarks.emplace_back("by backup run");
  if (!manifest.without.empty())
    remarks.push_back(fmt::format("without {}", fmt::join(manifest.without, ", ")));
  if (const auto lacking = BucketsNotCoveredBy(backup); !lacking.empty())
    remarks.push_back("does not cover " + insight::SayBuckets(lacking, lacking.size()));
  return fmt::format("{}", fmt::join(remarks, "; "));
}

Json ListObject(const BackupList& list, const BackupMarks& marks) {
  Json backups = Json::array();
  for (const FoundBackup& backup : list.backups) {
    if (!backup.manifest) {
      backups.push_back({{"path", backup.path}, {"error", backup.manifest.error().text}});
      continue;
    }
    const BackupManifest& manifest = *backup.manifest;
    Json nodes = Json::array();
    for (const BackupNode& node : manifest.nodes) {
      nodes.push_back({{"name", node.name},
                       {"id", node.id.ToHex()},
                       {"files", node.files.size()},
                       {"bytes", node.bytes()},
                       {"rows", RowsObject(node.rows)}});
    }
    backups.push_back({{"id", manifest.id},
                       {"path", backup.path},
                       {"created", FormatWallTime(manifest.created_at)},
                       {"cluster", manifest.cluster},
                       {"cluster_id", backup.cluster_id},
                       {"layout_version", manifest.layout_version},
                       {"bytes", manifest.bytes()},
                       {"nodes", std::move(nodes)},
                       {"without", manifest.without},
                       {"uncovered_buckets", BucketsNotCoveredBy(backup)},
                       {"ancestors", backup.notes.ancestors},
                       {"pinned", marks.Has(manifest.id, BackupMark::kPin)},
                       {"by_service", marks.Has(manifest.id, BackupMark::kService)},
                       {"history", CoverageObject(manifest)}});
  }
  return {{"backups", std::move(backups)}, {"partial", list.partials}};
}

struct ListRun {
  BackupLocation location;
  std::string cluster;
};

ExitCode RunList(const GlobalOptions& global, const ListRun& run) {
  const Output& output = global.output;
  const BackupLocation& location = run.location;
  const auto place = OpenBackupPlace(location);
  if (!place) return output.Fail(place.error());
  auto list = (*place)->List();
  if (!list) return output.FailOutsideCluster(list.error());
  const std::string& cluster = run.cluster.empty() ? global.cluster : run.cluster;
  if (Status kept = KeepBackupsOfCluster(cluster, location, &*list); !kept)
    return output.FailOutsideCluster(kept.error());
  const auto marks = BackupMarks::List((*place)->store_of_marks());
  if (!marks) return output.FailOutsideCluster(marks.error());
  const bool bad = std::ranges::any_of(
      list->backups, [](const FoundBackup& backup) { return !backup.manifest.has_value(); });
  if (output.json()) {
    output.Json(ListObject(*list, *marks));
  } else {
    std::vector<std::vector<std::string>> rows = {
        {"backup", "cluster", "nodes", "rows", "size", "cluster id", ""}};
    for (const FoundBackup& backup : list->backups) {
      if (!backup.manifest) continue;
      const BackupManifest& manifest = *backup.manifest;
      const auto counted = manifest.rows();
      rows.push_back({manifest.id, manifest.cluster, FormatCount(manifest.nodes.size()),
                      counted ? FormatCount(counted->records + counted->hints) : "not read",
                      FormatBytes(manifest.bytes()), backup.cluster_id,
                      RemarksOnBackup(backup, *marks)});
    }
    if (rows.size() > 1) {
      for (const std::string& line : FormatTable(rows)) output.Line(line);
      for (const std::string& line : DescribeCoverage(list->backups)) output.Line(line);
    }
    for (const FoundBackup& backup : list->backups) {
      if (!backup.manifest) output.Line("BAD: " + backup.manifest.error().text);
    }
    for (const std::string& path : list->partials) {
      output.Line(fmt::format(
          "{} is not a complete backup: it was interrupted, or is still running", path));
    }
    if (list->backups.empty()) output.Line(fmt::format("there is no backup in {}", location.path));
  }
  if (!list->hint.empty()) output.Aside(fmt::format("{}: {}.", location.path, list->hint));
  if (bad) return ExitCode::kUnhealthy;
  return list->backups.empty() ? ExitCode::kNotFound : ExitCode::kOk;
}

// ---- verify

struct VerifyRun {
  BackupLocation location;
  std::string id;
  std::string cluster;
  bool all = false;
};

// Leaves the backups of the named cluster, or else those of the connected one if it has any.
Status NarrowBackupsToVerify(const GlobalOptions& global, const VerifyRun& run, BackupList* list) {
  if (Status kept = KeepBackupsOfCluster(run.cluster, run.location, list); !kept) return kept;
  if (run.all || !run.id.empty() || PathsOfNewestBackups(*list).size() < 2) return {};
  const auto status = AskStatus(global);
  return KeepBackupsOfCluster(status ? AskClusterId(global, *status, *list) : "", run.location,
                              list);
}

ExitCode RunVerify(GlobalOptions global, VerifyRun run) {
  const Output& output = global.output;
  const auto place = OpenBackupPlace(run.location);
  if (!place) return output.Fail(place.error());
  auto list = run.all ? (*place)->List() : (*place)->ListNeeded(run.id);
  if (!list) return output.FailOutsideCluster(list.error());
  std::vector<FoundBackup>& backups = list->backups;
  // The cluster's record is about its newest backup, and a path to one backup does not show which
  // that is.
  const bool is_whole_place = !backups.empty() && list->unread_newest_id.empty() &&
                              !run.location.path.starts_with(backups.back().path) &&
                              !run.location.s3_as_of;
  const auto newest = PathsOfNewestBackups(*list);
  if (run.cluster.empty()) run.cluster = global.cluster;
  if (newest.contains(global.cluster)) global.cluster.clear();
  if (Status narrowed = NarrowBackupsToVerify(global, run, &*list); !narrowed)
    return output.FailOutsideCluster(narrowed.error());
  if (!run.all || backups.empty()) {
    auto found = ChooseBackup(run.location, *list, run.id);
    if (!found) return output.FailOutsideCluster(found.error());
    backups = {std::move(*found)};
  }
  CatchInterrupt();
  CatchHangUp();
  bool sound = true;
  Json shown = Json::array();
  for (const FoundBackup& backup : backups) {
    std::vector<BackupFlaw> flaws;
    if (backup.manifest) {
      Progress progress("MiB", ShowsProgress(output));
      auto verified = VerifyBackup(place->get(), backup, &progress);
      progress.Hide();
      if (!verified) {
        return output.FailOutsideCluster(verified.error(),
                                         ExitCodeAfterInterrupt(verified.error()));
      }
      flaws = std::move(*verified);
      NoteDamagedFiles(output, place->get(), *backup.manifest, flaws);
      if (is_whole_place && backup.path == newest.at(backup.cluster_id))
        ReportToCluster(global, {.verified = VerificationOf(run.location, *backup.manifest, flaws)},
                        &*backup.manifest);
    } else {
      flaws.push_back({backup.path, backup.manifest.error().text});
    }
    sound = sound && flaws.empty();
    if (output.json()) {
      shown.push_back({{"path", backup.path},
                       {"cluster_id", backup.cluster_id},
                       {"sound", flaws.empty()},
                       {"flaws", FlawsObject(flaws)}});
      continue;
    }
    for (const BackupFlaw& flaw : flaws) {
      output.Line(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
    }
    if (flaws.empty()) {
      output.Line(fmt::format(
          "{}: {}{}, {}: every checksum is right", backup.path,
          Plural(ring::CountMachines(backup.manifest->nodes, &BackupNode::name), "node"),
          newest.size() > 1 ? " of the cluster with id " + backup.cluster_id : "",
          FormatBytes(backup.manifest->bytes())));
    } else {
      output.Aside(
          fmt::format("{} is damaged: make another backup, elsewhere if this storage is failing: "
                      "eddyctl backup create {} --full",
                      backup.path, run.location.Words()));
    }
  }
  if (output.json()) output.Json(shown);
  return sound ? ExitCode::kOk : ExitCode::kUnhealthy;
}

// ---- prune

struct PruneRun {
  BackupLocation location;
  size_t keep = 0;
  KeptPeriods periods;
  bool dry_run = false;
  std::string forget;
  bool yes = false;
};

// Why the cluster's backups are not removed; nullopt: they are.
std::optional<ExitCode> ConfirmForgetting(const Output& output, BackupPlace* place,
                                          const PruneRun& run) {
  const auto list = place->List();
  if (!list) return output.FailOutsideCluster(list.error());
  const auto marks = BackupMarks::List(place->store_of_marks());
  if (!marks) return output.FailOutsideCluster(marks.error());
  std::vector<std::string> losses;
  for (const FoundBackup& backup : list->backups) {
    if (!backup.manifest || backup.cluster_id != run.forget) continue;
    if (marks->Has(backup.manifest->id, BackupMark::kPin)) continue;
    const auto rows = backup.manifest->rows();
    losses.push_back(fmt::format("This removes {}, with {}{}.", backup.path,
                                 rows ? Plural(rows->records, "row") + " in " : "",
                                 FormatBytes(backup.manifest->bytes())));
  }
  if (std::ranges::count(list->backups, run.forget, &FoundBackup::cluster_id) == 0) {
    return output.Fail({Code::kInvalidArgument,
                        fmt::format("no backup has the cluster id {}; to see the ids: eddyctl "
                                    "backup list {}",
                                    Quoted(run.forget), run.location.Words())});
  }
  if (run.dry_run || losses.empty()) return std::nullopt;
  return ConfirmLosses(output, run.yes, losses, "--dry-run to preview");
}

ExitCode RunPrune(const GlobalOptions& global, const PruneRun& run) {
  const Output& output = global.output;
  const auto place = OpenBackupPlace(run.location);
  if (!place) return output.Fail(place.error());
  if (!run.forget.empty()) {
    if (const auto ended = ConfirmForgetting(output, place->get(), run)) return *ended;
  }
  const auto before = (*place)->List();
  if (!before) return output.FailOutsideCluster(before.error());
  CatchInterrupt();
  Progress progress("removed", ShowsProgress(output));
  const auto report = (*place)->Prune({.keep = run.keep,
                                       .dry_run = run.dry_run,
                                       .forget = run.forget,
                                       .progress =
                                           [&](uint64_t done, uint64_t total) {
                                             progress.Update(done, total, done);
                                             return !Interrupted();
                                           },
                                       .periods = run.periods});
  progress.Hide();
  if (!report) {
    return output.FailOutsideCluster(report.error(), ExitCodeAfterInterrupt(report.error()));
  }
  for (const FoundBackup& backup : before->backups) {
    if (backup.manifest || std::ranges::count(report->removed, backup.path) == 0) continue;
    output.Aside(fmt::format(
        "WARNING: {} {} removed without knowing its cluster, because its manifest is unreadable.",
        backup.path, run.dry_run ? "would be" : "was"));
  }
  for (const FoundBackup& backup : report->spared) {
    output.Note(fmt::format(
        "{} is kept, because it is the last {} the cluster with id {}.", backup.path,
        backup.manifest->complete() ? "complete backup of" : "good backup of some data of",
        backup.cluster_id));
  }
  for (const std::string& path : report->claimed)
    output.Note(fmt::format("{} is kept, because it is pinned or a restore is reading it.", path));
  const bool found_none = report->kept.empty() && report->removed.empty();
  for (const std::string& warning : report->warnings) output.Aside(warning);
  if (output.json()) {
    output.Json({{"kept", report->kept},
                 {"removed", report->removed},
                 {"uncovered", report->uncovered},
                 {"freed_bytes", report->freed_bytes},
                 {"dry_run", run.dry_run}});
  } else if (found_none) {
    output.Line(fmt::format("there is no backup in {}", run.location.path));
  } else {
    for (const std::string& path : report->removed) {
      output.Line(fmt::format("{} {}", run.dry_run ? "would remove" : "removed", path));
    }
    for (const std::string& line : report->uncovered) output.Line(line);
    output.Line(fmt::format("{} kept, {} {}", Plural(report->kept.size(), "backup"),
                            FormatBytes(report->freed_bytes),
                            run.dry_run ? "would be freed" : "freed"));
  }
  return found_none ? ExitCode::kNotFound : ExitCode::kOk;
}

void AddKeptPeriodOptions(Verb verb, KeptPeriods* periods) {
  verb.Take("--keep-hourly", &periods->hours,
            fmt::format(
                "Also keep the oldest backup of each of the last COUNT hours that have any [{}]",
                periods->hours))
      .Value("COUNT");
  verb.Take("--keep-daily", &periods->days,
            fmt::format("Likewise for days, in UTC [{}]", periods->days))
      .Value("COUNT");
  verb.Take("--keep-weekly", &periods->weeks, "Likewise for weeks, which begin on Monday [0]")
      .Value("COUNT");
  verb.Take("--keep-monthly", &periods->months, "Likewise for months [0]").Value("COUNT");
}

void AddPruneCommand(Verb backup) {
  const Verb prune = backup.Add(
      "prune",
      "Remove all but the newest backups; the last complete backup of each cluster always stays");
  const auto run = std::make_shared<PruneRun>();
  AddLocationOptions(prune, "Backup directory or s3://BUCKET/PREFIX", &run->location);
  prune
      .Take("--keep", &run->keep,
            "Number of newest backups to keep; also required with the options below")
      .Required()
      .Within(1, 1'000'000)
      .Value("COUNT");
  AddKeptPeriodOptions(prune, &run->periods);
  AddUploadOptions(prune, &run->location);
  prune.Flag("--dry-run", &run->dry_run, "Show what would be removed, and remove nothing");
  prune
      .Take("--forget", &run->forget,
            "Also remove all backups of the cluster with this id, which backup list shows")
      .Value("CLUSTER_ID");
  prune.Flag("--yes", &run->yes, "With --forget, do not ask for confirmation");
  prune.Does([run](const GlobalOptions& global) { return RunPrune(global, *run); });
}

// ---- run

void AddBackupRunCommand(Verb backup) {
  const Verb run = backup.Add(
      "run", "Make a backup every five minutes, thin out old ones and verify, until it is stopped");
  const auto options = std::make_shared<BackupServiceOptions>();
  AddCreationOptions(run, "Backup directory or s3://BUCKET/PREFIX", &options->creation);
  AddWorkDirectoryOption(run, &options->creation.location);
  AddDurationOption(run, "--every", "Time from the start of one backup to the next [5m]",
                    [options](std::chrono::milliseconds time) { options->every = time; });
  AddDurationOption(run, "--verify-every",
                    "Time between verifications, each of which reads a whole backup [24h]",
                    [options](std::chrono::milliseconds time) { options->verify_every = time; });
  run.Take("--keep", &options->keep,
           fmt::format("Number of recent backups to keep [{}]", options->keep))
      .Within(1, 1'000'000)
      .Value("COUNT");
  AddKeptPeriodOptions(run, &options->periods);
  run.Flag("--adopt", &options->adopts,
           "Also thin out this cluster's backups from backup create and from older versions");
  run.Does([options](const GlobalOptions& global) { return RunBackupService(global, *options); });
}

// ---- keygen

Status WriteNewKey(const std::string& path) {
  // Overwriting a key would make its backups unreadable.
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0 && errno == EEXIST) {
    return Fail(Code::kConflict, fmt::format("{} already exists: choose another file name", path));
  }
  if (fd < 0) return SystemError("write", path);
  ::close(fd);
  Status written = storage::WriteFileDurably(path, BackupKey::Generate());
  if (!written) ::unlink(path.c_str());
  return written;
}

void AddKeygenCommand(Verb backup) {
  const Verb keygen = backup.Add("keygen", "Create a key file for encrypted backups");
  const auto path = std::make_shared<std::string>();
  keygen.Take("FILE", path.get(), "The new key file").Required();
  keygen.Does([path](const GlobalOptions& global) {
    const Output& output = global.output;
    if (Status written = WriteNewKey(*path); !written) return output.Fail(written.error());
    if (output.json()) {
      output.Json({{"path", *path}});
    } else {
      output.Line(fmt::format(
          "{}: keep a copy in a safe place, because the backups cannot be restored without it",
          *path));
    }
    return ExitCode::kOk;
  });
}

}  // namespace

void AddBackupCommands(Verb app) {
  const Verb backup = app.Add("backup", "Back up and restore a running cluster");
  backup.RequirePart();

  const Verb create = backup.Add(
      "create", "Copy every node's data to a directory or to S3 while the nodes keep running");
  const auto creation = std::make_shared<CreationOptions>();
  AddCreationOptions(create,
                     "Backup directory or s3://BUCKET/PREFIX; if it already holds a backup, only "
                     "new files are fetched",
                     creation.get());
  create.Flag("--supersede", &creation->supersede,
              "Cancel any other backup of these nodes that is in progress");
  create.Flag("--unverified", &creation->unverified,
              "Do not verify the copied records; run backup verify later");
  create.Flag("--full", &creation->full, "Fetch every file again instead of reusing stored ones");
  create.Does([creation](const GlobalOptions& global) { return RunCreate(global, *creation); });
  AddBackupRunCommand(backup);

  const Verb list =
      backup.Add("list", "List the backups in a directory or on S3, and the times that they cover");
  const auto listed = std::make_shared<ListRun>();
  AddLocationOptions(list, "Backup directory or s3://BUCKET/PREFIX", &listed->location);
  AddDeletedObjectsOption(list, &listed->location);
  AddClusterOfBackupsOption(list, &listed->cluster);
  list.Does([listed](const GlobalOptions& global) { return RunList(global, *listed); });

  const Verb verify =
      backup.Add("verify", "Verify the checksum of every file and record in a backup");
  const auto verified = std::make_shared<VerifyRun>();
  AddLocationOptions(verify, "Backup directory or s3://BUCKET/PREFIX, or one backup in it",
                     &verified->location);
  AddDeletedObjectsOption(verify, &verified->location);
  AddUploadOptions(verify, &verified->location);
  AddWorkDirectoryOption(verify, &verified->location);
  AddClusterOfBackupsOption(verify, &verified->cluster);
  const Option id = verify
                        .Take("--backup", &verified->id,
                              "Backup to use [the newest, of the connected cluster if it has any]")
                        .Value("ID");
  verify.Flag("--all", &verified->all, "Verify every backup in the directory").Excludes(id);
  verify.Does([verified](const GlobalOptions& global) { return RunVerify(global, *verified); });
  AddRestoreCommand(backup);
  AddPruneCommand(backup);
  AddPinCommands(backup);
  AddKeygenCommand(backup);
}

}  // namespace eddy::tools
