// backup create, list, verify, prune and keygen.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "base/table.h"
#include "base/version.h"
#include "storage/rocks/durable_file.h"
#include "tools/backup/backup_check.h"
#include "tools/backup/backup_cut.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/backup_pause.h"
#include "tools/backup/backup_place.h"
#include "tools/backup/backup_transfer.h"
#include "tools/backup/covered_times.h"
#include "tools/backup/store/encryption.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

constexpr uint64_t kMiB = uint64_t{1} << 20;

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

struct CreateRun {
  BackupLocation location;
  std::vector<std::string> without;
  uint64_t rate_mib = 0;
  bool supersede = false;
  bool unverified = false;
  bool full = false;
};

// The making of one backup: what is known of it, and where it goes.
class Creation {
 public:
  Creation(const GlobalOptions& global, const CreateRun& run) : global_(global), run_(run) {}

  ExitCode Run() {
    if (Status asked = AskCluster(); !asked) return global_.output.Fail(asked.error());
    CatchInterrupt();
    if (Status begun = Begin(); !begun) {
      return global_.output.FailOutsideCluster(begun.error(),
                                               ExitCodeAfterInterrupt(begun.error()));
    }
    Status made = Fetch();
    if (made && is_history_denied_) {
      global_.output.Aside(
          "WARNING: this backup covers no earlier points in time: allow its user the admin calls "
          "undo.save and undo.show.");
    } else if (made && LacksWantedHistory()) {
      global_.output.Aside(
          "WARNING: this backup covers no earlier points in time, although a bucket or table has "
          "point_in_time, because a node keeps no history. Follow the advice of 'eddyctl doctor', "
          "and make another backup.");
    }
    if (made && !paused_) {
      global_.output.Aside(
          "WARNING: transactions that ran during the backup may be in it only in part: " +
          paused_.error().text);
    }
    if (made) made = ReadRows();
    if (made) made = Finish();
    if (made) return Report();
    const ExitCode code = ExitCodeAfterInterrupt(made.error());
    const std::vector<std::string> details = {
        fmt::format("The backup is incomplete, and is listed as {}{}. The next `backup create` "
                    "reuses the files stored so far.",
                    path_, kPartialSuffix)};
    return node_failed_ ? global_.output.Fail(made.error(), code, details)
                        : global_.output.FailOutsideCluster(made.error(), code, details);
  }

 private:
  bool LacksWantedHistory() const {
    if (manifest_.history) return false;
    const auto keeps_history = [this](const auto& bucket) {
      return buckets_.TextOf(bucket.first, "point_in_time") == "true";
    };
    // Only the settings show tables, but a backup user may not be allowed to read them.
    return std::ranges::any_of(buckets_.OwnProperties(), keeps_history) ||
           AnyKeepsHistory(AskSettings(global_).value_or(Json::object()));
  }

  Status AskCluster() {
    auto place = OpenBackupPlace(run_.location);
    if (!place) return std::unexpected(place.error());
    place_ = std::move(*place);
    const auto status = AskStatus(global_);
    if (!status) return std::unexpected(status.error());
    if (CheckForLostKeys(global_, *status, "").value_or(true)) {
      manifest_.without.emplace_back(kLostReplicas);
    }
    auto terms = AskTerms(global_);
    if (!terms) return std::unexpected(terms.error());
    buckets_ = std::move(terms->buckets);
    manifest_.software = "eddyctl " + std::string(FullVersion());
    manifest_.cluster = status->cluster;
    manifest_.identity = AskClusterIdentity(global_, *status);
    manifest_.layout_version = status->layout_version;
    manifest_.partitions = status->partitions;
    return ChooseNodes(*status);
  }

  Status Begin() {
    if (Status locked = place_->LockForCreate(); !locked) return locked;
    const auto list = place_->List();
    if (!list) return std::unexpected(list.error());
    for (const FoundBackup& backup : list->backups) {
      if (!backup.manifest || backup.manifest->cluster == manifest_.cluster) continue;
      return Fail(Code::kWrongCluster,
                  fmt::format("{} holds backups of cluster {}, but this is cluster {}: use a "
                              "separate directory for each cluster",
                              run_.location.path, backup.manifest->cluster, manifest_.cluster));
    }
    earlier_ = *list;
    ChooseId(*list);
    auto writer = place_->Begin(manifest_.id, run_.full ? std::nullopt : std::optional(*list));
    if (!writer) return std::unexpected(writer.error());
    writer_ = std::move(*writer);
    return MakeSources();
  }

  void ChooseId(const BackupList& list) {
    for (manifest_.created_at = WallTimeNow();;
         manifest_.created_at += std::chrono::milliseconds(1)) {
      manifest_.id = BackupIdAt(manifest_.created_at);
      path_ = place_->PathOf(manifest_.id);
      const bool taken = std::ranges::count(list.backups, path_, &FoundBackup::path) > 0 ||
                         std::ranges::count(list.partials, path_ + kPartialSuffix) > 0;
      if (!taken) return;
    }
  }

  Status ChooseNodes(const wire::NodeStatus& status) {
    members_ = MembersByName(status);
    for (const wire::MemberStatus& member : members_) {
      if (std::ranges::count(run_.without, member.name) > 0) left_out_.push_back(member);
    }
    for (const std::string& name : run_.without) {
      const size_t left = std::erase_if(
          members_, [&](const wire::MemberStatus& member) { return member.name == name; });
      if (left == 0) {
        return Fail(
            Code::kInvalidArgument,
            fmt::format("there is no member {} to skip: eddyctl members lists them", Quoted(name)));
      }
      manifest_.without.push_back(name);
    }
    if (members_.empty()) {
      return Fail(Code::kInvalidArgument, "no node is left to back up");
    }
    is_rebalancing_ = status.layout_newest != status.layout_version ||
                      std::ranges::any_of(members_, [](const wire::MemberStatus& member) {
                        return member.standing != wire::Standing::kMember;
                      });
    return {};
  }

  Status MakeSources() {
    for (const wire::MemberStatus& member : members_) {
      if (!IsBackupName(member.name)) {
        return Fail(Code::kUnsupported,
                    fmt::format("the name of node {} cannot be used as a directory name: skip the "
                                "node with --without, or rename it",
                                Quoted(member.name)));
      }
      auto sink = writer_->SinkFor(member.name);
      if (!sink) return std::unexpected(sink.error());
      BackupFetchOptions options{.id = manifest_.id, .supersede = run_.supersede};
      sources_.push_back(
          {.name = member.name,
           .id = member.id,
           .address = AddressOf(member),
           .fetch = std::make_unique<BackupFetch>(std::move(options), std::move(*sink))});
    }
    return {};
  }

  Status Cut() {
    const BackupCut cut{.id = manifest_.id,
                        .supersede = run_.supersede,
                        .members = members_,
                        .left_out = left_out_};
    auto history = TakeCheckpoints(global_, cut, buckets_);
    // The rules of a backup user may list only the calls of an earlier version.
    is_history_denied_ = !history && history.error().code == Code::kDenied;
    if (!history && !is_history_denied_) return std::unexpected(history.error());
    if (history) manifest_.history = std::move(*history);
    if (manifest_.history) {
      for (const BackupSource& source : sources_) source.fetch->RequireExisting();
      return {};
    }
    if (is_rebalancing_) {
      global_.output.Note(
          "The cluster is rebalancing, so the backup may miss keys of buckets with n = 1. Make "
          "another backup after `eddyctl cluster wait` returns.");
    }
    paused_ = TakeCheckpointsInPause(global_, cut);
    return {};
  }

  Status Fetch() {
    Progress progress("MiB", ShowsProgress(global_.output));
    Status alive;
    const auto report = [&]() -> Status {
      uint64_t done = 0;
      uint64_t total = 0;
      for (const BackupSource& source : sources_) {
        done += source.fetch->bytes_fetched() + source.fetch->bytes_kept();
        total += source.fetch->bytes_total();
      }
      progress.Update(done, total, done / kMiB);
      if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
      return alive = writer_->KeepAlive();
    };
    Status fetched = Cut();
    if (fetched) fetched = TransferBackup(global_, run_.rate_mib * kMiB, report, &sources_);
    progress.Hide();
    ReleaseBackup(global_, manifest_.id, sources_);
    const bool place_failed = !alive || std::ranges::any_of(sources_, [](const auto& source) {
      return source.fetch->sink_failed();
    });
    node_failed_ = !fetched && !place_failed;
    if (node_failed_ && fetched.error().code == Code::kUnavailable && !Interrupted()) {
      // A node with a full disk runs, but refuses with the same code.
      if (fetched.error().text.contains("free some disk space")) {
        return Fail(fetched.error().code,
                    fetched.error().text +
                        ", or lower disk_reserve_percent in [storage] and reload the node; then "
                        "try again");
      }
      return Fail(fetched.error().code,
                  fetched.error().text +
                      "; start the node and try again, or skip it with --without (data that only "
                      "this node holds will be missing)");
    }
    return fetched;
  }

  Status ReadRows() {
    Progress progress("MiB checked", ShowsProgress(global_.output));
    uint64_t done = 0;
    for (BackupSource& source : sources_) {
      BackupNode node{.name = source.name,
                      .id = source.id,
                      .software = source.software,
                      .rows = std::nullopt,
                      .files = source.fetch->files()};
      const auto directory = writer_->DirectoryOf(source.name);
      if (directory && !run_.unverified) {
        auto checked = CheckRows(*directory, manifest_.cluster, node, [&](uint64_t bytes) {
          done += bytes;
          progress.Update(done, std::nullopt, done / kMiB);
          return !Interrupted();
        });
        if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
        if (!checked) {
          return Fail(checked.error().code,
                      fmt::format("node {}: {}; the files fetched from it are unreadable: skip it "
                                  "with --without {}",
                                  source.name, checked.error().text, source.name));
        }
        node.rows = checked->rows;
        flaws_.insert(flaws_.end(), checked->flaws.begin(), checked->flaws.end());
      }
      manifest_.nodes.push_back(std::move(node));
    }
    return {};
  }

  // From here on it is a backup.
  Status Finish() {
    Status committed = writer_->Commit(manifest_, {{kBucketsFileName, buckets_.Encode()}});
    if (!committed) return committed;
    if (!writer_->warning().empty()) global_.output.Aside("WARNING: " + writer_->warning());
    if (Status removed = place_->RemovePartials(earlier_.partials); !removed) {
      global_.output.Note(removed.error().text);
    }
    return {};
  }

  // On the first backup of a cluster that has replaced another.
  void WarnOfEarlierCluster() const {
    if (earlier_.backups.empty()) return;
    const FoundBackup& last = earlier_.backups.back();
    if (!last.manifest || last.manifest->IsOfSameCluster(manifest_)) return;
    global_.output.Aside(fmt::format(
        "WARNING: the previous backup is of another cluster named {} (id {}). "
        "If this cluster has lost that data, restore it: eddyctl backup restore {} --backup {}",
        manifest_.cluster, last.cluster_id, run_.location.Words(), last.manifest->id));
  }

  ExitCode Report() {
    const Output& output = global_.output;
    WarnOfEarlierCluster();
    const auto rows = manifest_.rows();
    const auto ms =
        std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began_).count();
    uint64_t fetched = 0;
    for (const BackupSource& source : sources_) fetched += source.fetch->bytes_fetched();
    if (output.json()) {
      Json nodes = Json::array();
      for (size_t i = 0; i < sources_.size(); ++i) {
        const BackupFetch& fetch = *sources_[i].fetch;
        nodes.push_back({{"name", sources_[i].name},
                         {"files", fetch.files().size()},
                         {"bytes", fetch.bytes_total()},
                         {"fetched_bytes", fetch.bytes_fetched()},
                         {"kept_files", fetch.files_kept()},
                         {"kept_bytes", fetch.bytes_kept()},
                         {"rows", RowsObject(manifest_.nodes[i].rows)}});
      }
      output.Json({{"id", manifest_.id},
                   {"path", path_},
                   {"cluster", manifest_.cluster},
                   {"bytes", manifest_.bytes()},
                   {"fetched_bytes", fetched},
                   {"nodes", std::move(nodes)},
                   {"without", manifest_.without},
                   {"flaws", FlawsObject(flaws_)},
                   {"elapsed_ms", ms}});
    } else {
      output.Line(
          fmt::format("{}: {} of cluster {}, {}, {} of it fetched{}", path_,
                      Plural(manifest_.nodes.size(), "node"), manifest_.cluster,
                      FormatBytes(manifest_.bytes()), FormatBytes(fetched),
                      rows ? fmt::format("; {} rows, every checksum {}",
                                         FormatCount(rows->records + rows->hints),
                                         flaws_.empty() ? "right" : "right except those below")
                           : output.Typed("; the rows were not read: eddyctl backup "
                                          "verify ") +
                                 run_.location.Words() + " does"));
      for (const BackupFlaw& flaw : flaws_) {
        output.Line(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
      }
      if (!flaws_.empty()) {
        output.Aside(
            "The corruption is on the node itself; the backup also holds the other replicas' "
            "copies. Check eddyctl status, and make another backup after the node has repaired the "
            "records.");
      }
    }
    return flaws_.empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
  }

  const GlobalOptions& global_;
  const CreateRun& run_;
  const Clock::time_point began_ = Clock::now();
  std::unique_ptr<BackupPlace> place_;
  std::unique_ptr<BackupWriter> writer_;
  BackupManifest manifest_;
  BucketSettings buckets_;
  std::vector<wire::MemberStatus> members_;
  std::vector<wire::MemberStatus> left_out_;
  bool is_rebalancing_ = false;
  bool is_history_denied_ = false;
  Status paused_;  // an error if transactions had to be paused, and could not be
  BackupList earlier_;
  bool node_failed_ = false;  // rather than the place
  std::string path_;
  std::vector<BackupSource> sources_;
  std::vector<BackupFlaw> flaws_;
};

// ---- list

Json ListObject(const BackupList& list) {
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
                       {"history", CoverageObject(manifest)}});
  }
  return {{"backups", std::move(backups)}, {"partial", list.partials}};
}

ExitCode RunList(const GlobalOptions& global, const BackupLocation& location) {
  const Output& output = global.output;
  const auto place = OpenBackupPlace(location);
  if (!place) return output.Fail(place.error());
  const auto list = (*place)->List();
  if (!list) return output.FailOutsideCluster(list.error());
  const bool bad = std::ranges::any_of(
      list->backups, [](const FoundBackup& backup) { return !backup.manifest.has_value(); });
  if (output.json()) {
    output.Json(ListObject(*list));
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
                      manifest.without.empty()
                          ? ""
                          : fmt::format("without {}", fmt::join(manifest.without, ", "))});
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
  if (bad) return ExitCode::kUnhealthy;
  return list->backups.empty() ? ExitCode::kNotFound : ExitCode::kOk;
}

// ---- verify

struct VerifyRun {
  BackupLocation location;
  std::string id;
  bool all = false;
};

template <class Value>
Status Check(const Result<Value>& result) {
  if (result) return {};
  return std::unexpected(result.error());
}

// What is wrong with one backup. An error if it could not be read to its end.
Result<std::vector<BackupFlaw>> Verify(BackupPlace* place, const FoundBackup& backup,
                                       Progress* progress) {
  const BackupManifest& manifest = *backup.manifest;
  const auto opened = place->Open(backup);
  if (!opened) return std::unexpected(opened.error());
  LocalBackup& local = **opened;
  uint64_t done = 0;
  uint64_t total = manifest.bytes();
  const auto read = [&](uint64_t bytes) {
    done += bytes;
    progress->Update(done, std::max(done, total), done / kMiB);
    return !Interrupted();
  };
  std::vector<BackupFlaw> flaws;
  for (const BackupNode& node : manifest.nodes) {
    const auto loaded = local.Load({node}, read);
    if (Interrupted()) break;
    if (!loaded) return std::unexpected(loaded.error());
    flaws.insert(flaws.end(), loaded->begin(), loaded->end());
    // Errors about the rows of a damaged copy would name files that the operator does not have.
    const bool readable = loaded->empty() || !local.is_copy();
    const auto checked =
        readable ? CheckRows(local.directory() + "/" + node.name, manifest.cluster, node, read)
                 : CheckedRows();
    local.Unload(node);
    if (!readable) continue;
    if (!checked) {
      flaws.push_back({node.name, checked.error().text});
      continue;
    }
    flaws.insert(flaws.end(), checked->flaws.begin(), checked->flaws.end());
    if (node.rows && checked->flaws.empty() && checked->rows != *node.rows) {
      flaws.push_back({node.name, fmt::format("has {} records instead of {}", checked->rows.records,
                                              node.rows->records)});
    }
  }
  if (Interrupted()) return Fail(Code::kUnavailable, "interrupted: not everything was read");
  // An old one has none.
  const std::string buckets = local.directory() + "/" + kBucketsFileName;
  if (std::error_code ignored; fs::exists(buckets, ignored)) {
    const auto text = ReadWholeFile(buckets, kManifestBytesMax);
    const Status sound = text ? Check(BucketSettings::Decode(*text)) : Check(text);
    if (!sound) flaws.push_back({kBucketsFileName, sound.error().text});
  }
  return flaws;
}

ExitCode RunVerify(const GlobalOptions& global, const VerifyRun& run) {
  const Output& output = global.output;
  const auto place = OpenBackupPlace(run.location);
  if (!place) return output.Fail(place.error());
  auto list = (*place)->List();
  if (!list) return output.FailOutsideCluster(list.error());
  std::vector<FoundBackup>& backups = list->backups;
  if (!run.all || backups.empty()) {
    auto found = ChooseBackup(run.location, *list, run.id);
    if (!found) return output.FailOutsideCluster(found.error());
    backups = {std::move(*found)};
  }
  CatchInterrupt();
  bool sound = true;
  Json shown = Json::array();
  for (const FoundBackup& backup : backups) {
    std::vector<BackupFlaw> flaws;
    if (backup.manifest) {
      Progress progress("MiB", ShowsProgress(output));
      auto verified = Verify(place->get(), backup, &progress);
      progress.Hide();
      if (!verified) {
        return output.FailOutsideCluster(verified.error(),
                                         ExitCodeAfterInterrupt(verified.error()));
      }
      flaws = std::move(*verified);
    } else {
      flaws.push_back({backup.path, backup.manifest.error().text});
    }
    sound = sound && flaws.empty();
    if (output.json()) {
      shown.push_back(
          {{"path", backup.path}, {"sound", flaws.empty()}, {"flaws", FlawsObject(flaws)}});
      continue;
    }
    for (const BackupFlaw& flaw : flaws) {
      output.Line(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
    }
    if (flaws.empty()) {
      output.Line(fmt::format("{}: {}, {}: every checksum is right", backup.path,
                              Plural(backup.manifest->nodes.size(), "node"),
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
  bool dry_run = false;
  std::string forget;
  bool yes = false;
};

// Why the cluster's backups are not removed; nullopt: they are.
std::optional<ExitCode> ConfirmForgetting(const Output& output, BackupPlace* place,
                                          const PruneRun& run) {
  const auto list = place->List();
  if (!list) return output.FailOutsideCluster(list.error());
  std::vector<std::string> losses;
  for (const FoundBackup& backup : list->backups) {
    if (!backup.manifest || backup.cluster_id != run.forget) continue;
    const auto rows = backup.manifest->rows();
    losses.push_back(fmt::format("This removes {}, with {}{}.", backup.path,
                                 rows ? Plural(rows->records, "row") + " in " : "",
                                 FormatBytes(backup.manifest->bytes())));
  }
  if (losses.empty()) {
    return output.Fail({Code::kInvalidArgument,
                        fmt::format("no backup has the cluster id {}; to see the ids: eddyctl "
                                    "backup list {}",
                                    Quoted(run.forget), run.location.Words())});
  }
  if (run.dry_run) return std::nullopt;
  return ConfirmLosses(output, run.yes, losses, "--dry-run to preview");
}

ExitCode RunPrune(const GlobalOptions& global, const PruneRun& run) {
  const Output& output = global.output;
  const auto place = OpenBackupPlace(run.location);
  if (!place) return output.Fail(place.error());
  if (!run.forget.empty()) {
    if (const auto ended = ConfirmForgetting(output, place->get(), run)) return *ended;
  }
  CatchInterrupt();
  Progress progress("removed", ShowsProgress(output));
  const auto report = (*place)->Prune({.keep = run.keep,
                                       .dry_run = run.dry_run,
                                       .forget = run.forget,
                                       .progress = [&](uint64_t done, uint64_t total) {
                                         progress.Update(done, total, done);
                                         return !Interrupted();
                                       }});
  progress.Hide();
  if (!report) {
    return output.FailOutsideCluster(report.error(), ExitCodeAfterInterrupt(report.error()));
  }
  for (const FoundBackup& backup : report->spared) {
    output.Note(fmt::format(
        "{} is kept, because it is the last {}backup of the cluster with id {}.", backup.path,
        backup.manifest->complete() ? "complete " : "", backup.cluster_id));
  }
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

void AddPruneCommand(Verb backup) {
  const Verb prune = backup.Add(
      "prune",
      "Remove all but the newest backups; the last complete backup of each cluster always stays");
  const auto run = std::make_shared<PruneRun>();
  AddLocationOptions(prune, "Backup directory or s3://BUCKET/PREFIX", &run->location);
  prune.Take("--keep", &run->keep, "Number of backups to keep")
      .Required()
      .Within(1, 1'000'000)
      .Value("COUNT");
  prune.Flag("--dry-run", &run->dry_run, "Show what would be removed, and remove nothing");
  prune
      .Take("--forget", &run->forget,
            "Also remove all backups of the cluster with this id, which backup list shows")
      .Value("CLUSTER_ID");
  prune.Flag("--yes", &run->yes, "With --forget, do not ask for confirmation");
  prune.Does([run](const GlobalOptions& global) { return RunPrune(global, *run); });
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
  const auto creation = std::make_shared<CreateRun>();
  AddLocationOptions(create,
                     "Backup directory or s3://BUCKET/PREFIX; if it already holds a backup, only "
                     "new files are fetched",
                     &creation->location);
  create.Take("--without", &creation->without, "Skip this node").List().Value("NAME");
  create
      .Take("--rate", &creation->rate_mib,
            "Limit the transfer to this many MiB a second, for all nodes together")
      .Value("MIB");
  create.Flag("--supersede", &creation->supersede,
              "Cancel any other backup of these nodes that is in progress");
  create.Flag("--unverified", &creation->unverified,
              "Do not verify the copied records; run backup verify later");
  create.Flag("--full", &creation->full, "Fetch every file again instead of reusing stored ones");
  create.Does(
      [creation](const GlobalOptions& global) { return Creation(global, *creation).Run(); });

  const Verb list =
      backup.Add("list", "List the backups in a directory or on S3, and the times that they cover");
  const auto listed = std::make_shared<BackupLocation>();
  AddLocationOptions(list, "Backup directory or s3://BUCKET/PREFIX", listed.get());
  AddDeletedObjectsOption(list, listed.get());
  list.Does([listed](const GlobalOptions& global) { return RunList(global, *listed); });

  const Verb verify =
      backup.Add("verify", "Verify the checksum of every file and record in a backup");
  const auto verified = std::make_shared<VerifyRun>();
  AddLocationOptions(verify, "Backup directory or s3://BUCKET/PREFIX, or one backup in it",
                     &verified->location);
  AddDeletedObjectsOption(verify, &verified->location);
  AddWorkDirectoryOption(verify, &verified->location);
  const Option id =
      verify.Take("--backup", &verified->id, "Backup to use [the newest]").Value("ID");
  verify.Flag("--all", &verified->all, "Verify every backup in the directory").Excludes(id);
  verify.Does([verified](const GlobalOptions& global) { return RunVerify(global, *verified); });
  AddRestoreCommand(backup);
  AddPruneCommand(backup);
  AddKeygenCommand(backup);
}

}  // namespace eddy::tools
