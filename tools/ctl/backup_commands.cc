// backup create, backup list, backup verify.
#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "base/table.h"
#include "base/version.h"
#include "tools/backup/backup_check.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/backup_transfer.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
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

// ---- create

struct CreateRun {
  std::string directory;
  std::vector<std::string> without;
  uint64_t rate_mib = 0;
  bool supersede = false;
  bool unverified = false;
};

WallTime WallNow() {
  return WallTime(std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch()));
}

// 20260131T120000.000Z: in the order of time, and safe in every file system.
std::string IdOf(WallTime time) {
  const auto ms = time.time_since_epoch().count();
  return fmt::format("{:%Y%m%dT%H%M%S}.{:03}Z", fmt::gmtime(static_cast<std::time_t>(ms / 1000)),
                     ms % 1000);
}

// The making of one backup: what is known of it, and where it goes.
class Creation {
 public:
  Creation(const GlobalOptions& global, const CreateRun& run) : global_(global), run_(run) {}

  ExitCode Run() {
    Status ready = Prepare();
    if (!ready) return global_.output.Fail(ready.error());
    CatchInterrupt();
    Status made = Fetch();
    if (made) made = ReadRows();
    if (made) made = Finish();
    if (made) return Report();
    const ExitCode code = Interrupted() ? ExitCode::kInterrupted : ExitCodeOf(made.error().code);
    return global_.output.Fail(
        made.error(), code,
        {fmt::format("The backup is incomplete. The files fetched so far are in {}; the next "
                     "`backup create` reuses and then removes them.",
                     partial_)});
  }

 private:
  // Whom to ask, and where to put it.
  Status Prepare() {
    const auto status = AskStatus(global_);
    if (!status) return std::unexpected(status.error());
    auto terms = AskTerms(global_);
    if (!terms) return std::unexpected(terms.error());
    buckets_ = std::move(terms->buckets);
    auto lock = FolderLock::Take(run_.directory);
    if (!lock) return std::unexpected(lock.error());
    lock_.emplace(std::move(*lock));
    const auto list = ListBackups(run_.directory);
    if (!list) return std::unexpected(list.error());
    for (const FoundBackup& backup : list->backups) {
      if (!backup.manifest || backup.manifest->cluster == status->cluster) continue;
      return Fail(Code::kWrongCluster,
                  fmt::format("{} holds backups of cluster {}, but this is cluster {}: use a "
                              "separate directory for each cluster",
                              run_.directory, backup.manifest->cluster, status->cluster));
    }
    partials_ = list->partials;
    manifest_.created_at = WallNow();
    manifest_.id = IdOf(manifest_.created_at);
    for (; fs::exists(PathOf(manifest_.id)) || fs::exists(PathOf(manifest_.id) + kPartialSuffix);
         manifest_.id = IdOf(manifest_.created_at)) {
      manifest_.created_at += std::chrono::milliseconds(1);
    }
    partial_ = PathOf(manifest_.id) + kPartialSuffix;
    manifest_.software = "eddyctl " + std::string(FullVersion());
    manifest_.cluster = status->cluster;
    manifest_.layout_version = status->layout_version;
    manifest_.partitions = status->partitions;
    if (Status chosen = ChooseNodes(*status); !chosen) return chosen;
    return MakeSources(*list);
  }

  Status ChooseNodes(const wire::NodeStatus& status) {
    members_ = MembersByName(status);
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
    const bool changing = status.layout_newest != status.layout_version ||
                          std::ranges::any_of(members_, [](const wire::MemberStatus& member) {
                            return member.standing != wire::Standing::kMember;
                          });
    if (changing) {
      global_.output.Note(
          "The cluster is rebalancing, so the backup may miss keys of buckets with n = 1. Make "
          "another backup after `eddyctl cluster wait` returns.");
    }
    return {};
  }

  Status MakeSources(const BackupList& list) {
    // Files of the newest whole backup, and what attempts that failed have brought.
    std::vector<std::string> earlier;
    const auto newest = std::ranges::find_if(
        list.backups.rbegin(), list.backups.rend(),
        [](const auto& backup) -> bool { return backup.manifest.has_value(); });
    if (newest != list.backups.rend()) earlier.push_back(newest->path);
    earlier.insert(earlier.end(), list.partials.rbegin(), list.partials.rend());
    for (const wire::MemberStatus& member : members_) {
      if (!IsBackupName(member.name)) {
        return Fail(Code::kUnsupported,
                    fmt::format("the name of node {} cannot be used as a directory name: skip the "
                                "node with --without, or rename it",
                                Quoted(member.name)));
      }
      BackupFetchOptions options{.id = manifest_.id,
                                 .supersede = run_.supersede,
                                 .directory = partial_ + "/" + member.name,
                                 .earlier = {}};
      for (const std::string& path : earlier) options.earlier.push_back(path + "/" + member.name);
      std::error_code error;
      if (fs::create_directories(options.directory, error); error) {
        return Fail(Code::kIo,
                    fmt::format("cannot create {}: {}", options.directory, error.message()));
      }
      sources_.push_back({.name = member.name,
                          .id = member.id,
                          .address = AddressOf(member),
                          .fetch = std::make_unique<BackupFetch>(std::move(options))});
    }
    return {};
  }

  Status Fetch() {
    Progress progress("MiB", ShowsProgress(global_.output));
    const Status fetched = TransferBackup(
        global_, run_.rate_mib * kMiB,
        [&] {
          uint64_t done = 0;
          uint64_t total = 0;
          for (const BackupSource& source : sources_) {
            done += source.fetch->bytes_fetched() + source.fetch->bytes_kept();
            total += source.fetch->bytes_total();
          }
          progress.Update(done, total, done / kMiB);
          return !Interrupted();
        },
        &sources_);
    progress.Hide();
    ReleaseBackup(global_, manifest_.id, sources_);
    if (!fetched && fetched.error().code == Code::kUnavailable && !Interrupted()) {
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
      const std::string directory = partial_ + "/" + source.name;
      if (Status synced = SyncDirectory(directory); !synced) return synced;
      if (!run_.unverified) {
        auto checked = CheckRows(directory, manifest_.cluster, node, [&](uint64_t bytes) {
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
      manifest_.layout = source.layout;
      manifest_.nodes.push_back(std::move(node));
    }
    return {};
  }

  // From here on it is a backup.
  Status Finish() {
    Status done = WriteWholeFile(partial_ + "/" + kBucketsFileName, buckets_.Encode());
    if (done) done = WriteWholeFile(partial_ + "/" + kManifestName, EncodeManifest(manifest_));
    if (done) done = SyncDirectory(partial_);
    if (!done) return done;
    std::error_code error;
    if (fs::rename(partial_, PathOf(manifest_.id), error); error) {
      return Fail(Code::kIo, fmt::format("cannot rename {}: {}", partial_, error.message()));
    }
    if (done = SyncDirectory(run_.directory); !done) return done;
    for (const std::string& path : partials_) {
      if (fs::remove_all(path, error); error) {
        global_.output.Note(fmt::format("cannot remove {}: {}", path, error.message()));
      }
    }
    return {};
  }

  ExitCode Report() {
    const Output& output = global_.output;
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
                   {"path", PathOf(manifest_.id)},
                   {"cluster", manifest_.cluster},
                   {"bytes", manifest_.bytes()},
                   {"fetched_bytes", fetched},
                   {"nodes", std::move(nodes)},
                   {"without", manifest_.without},
                   {"flaws", FlawsObject(flaws_)},
                   {"elapsed_ms", ms}});
    } else {
      output.Line(
          fmt::format("{}: {} of cluster {}, {}, {} of it fetched{}", PathOf(manifest_.id),
                      Plural(manifest_.nodes.size(), "node"), manifest_.cluster,
                      FormatBytes(manifest_.bytes()), FormatBytes(fetched),
                      rows ? fmt::format("; {} rows, every checksum {}",
                                         FormatCount(rows->records + rows->hints),
                                         flaws_.empty() ? "right" : "right except those below")
                           : output.Typed("; the rows were not read: eddyctl backup "
                                          "verify ") +
                                 ShellQuoted(run_.directory) + " does"));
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

  std::string PathOf(const std::string& id) const { return run_.directory + "/" + id; }

  const GlobalOptions& global_;
  const CreateRun& run_;
  const Clock::time_point began_ = Clock::now();
  std::optional<FolderLock> lock_;
  BackupManifest manifest_;
  BucketSettings buckets_;
  std::vector<wire::MemberStatus> members_;
  std::vector<std::string> partials_;  // that were there before
  std::string partial_;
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
                       {"layout_version", manifest.layout_version},
                       {"bytes", manifest.bytes()},
                       {"nodes", std::move(nodes)},
                       {"without", manifest.without}});
  }
  return {{"backups", std::move(backups)}, {"partial", list.partials}};
}

ExitCode RunList(const GlobalOptions& global, const std::string& directory) {
  const Output& output = global.output;
  const auto list = ListBackups(directory);
  if (!list) return output.Fail(list.error());
  const bool bad = std::ranges::any_of(
      list->backups, [](const FoundBackup& backup) { return !backup.manifest.has_value(); });
  if (output.json()) {
    output.Json(ListObject(*list));
  } else {
    std::vector<std::vector<std::string>> rows = {
        {"backup", "cluster", "nodes", "rows", "size", ""}};
    for (const FoundBackup& backup : list->backups) {
      if (!backup.manifest) continue;
      const BackupManifest& manifest = *backup.manifest;
      const auto counted = manifest.rows();
      rows.push_back({manifest.id, manifest.cluster, FormatCount(manifest.nodes.size()),
                      counted ? FormatCount(counted->records + counted->hints) : "not read",
                      FormatBytes(manifest.bytes()),
                      manifest.without.empty()
                          ? ""
                          : fmt::format("without {}", fmt::join(manifest.without, ", "))});
    }
    if (rows.size() > 1) {
      for (const std::string& line : FormatTable(rows)) output.Line(line);
    }
    for (const FoundBackup& backup : list->backups) {
      if (!backup.manifest) output.Line("BAD: " + backup.manifest.error().text);
    }
    for (const std::string& path : list->partials) {
      output.Line(fmt::format(
          "{} is not a complete backup: it was interrupted, or is still running", path));
    }
    if (list->backups.empty()) output.Line(fmt::format("there is no backup in {}", directory));
  }
  if (bad) return ExitCode::kUnhealthy;
  return list->backups.empty() ? ExitCode::kNotFound : ExitCode::kOk;
}

// ---- verify

struct VerifyRun {
  std::string directory;
  std::string id;
  bool all = false;
};

template <class Value>
Status Check(const Result<Value>& result) {
  if (result) return {};
  return std::unexpected(result.error());
}

// What is wrong with one backup. kUnavailable when it was interrupted.
Result<std::vector<BackupFlaw>> Verify(const FoundBackup& backup, Progress* progress) {
  const BackupManifest& manifest = *backup.manifest;
  uint64_t done = 0;
  uint64_t total = manifest.bytes();
  const auto read = [&](uint64_t bytes) {
    done += bytes;
    progress->Update(done, std::max(done, total), done / kMiB);
    return !Interrupted();
  };
  std::vector<BackupFlaw> flaws = CheckFiles(backup.path, manifest, read);
  for (const BackupNode& node : manifest.nodes) {
    if (Interrupted()) break;
    const auto checked = CheckRows(backup.path + "/" + node.name, manifest.cluster, node, read);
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
  const std::string buckets = backup.path + "/" + kBucketsFileName;
  if (std::error_code ignored; fs::exists(buckets, ignored)) {
    const auto text = ReadWholeFile(buckets, kManifestBytesMax);
    const Status sound = text ? Check(BucketSettings::Decode(*text)) : Check(text);
    if (!sound) flaws.push_back({kBucketsFileName, sound.error().text});
  }
  return flaws;
}

ExitCode RunVerify(const GlobalOptions& global, const VerifyRun& run) {
  const Output& output = global.output;
  std::vector<FoundBackup> backups;
  if (run.all) {
    auto list = ListBackups(run.directory);
    if (!list) return output.Fail(list.error());
    backups = std::move(list->backups);
  }
  if (backups.empty()) {
    auto found = FindBackup(run.directory, run.id);
    if (!found) return output.Fail(found.error());
    backups.push_back(std::move(*found));
  }
  CatchInterrupt();
  bool sound = true;
  Json shown = Json::array();
  for (const FoundBackup& backup : backups) {
    std::vector<BackupFlaw> flaws;
    if (backup.manifest) {
      Progress progress("MiB", ShowsProgress(output));
      auto verified = Verify(backup, &progress);
      if (!verified) return output.Fail(verified.error(), ExitCode::kInterrupted);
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
          fmt::format("{} is damaged: make another backup, on another disk if this one is failing",
                      backup.path));
    }
  }
  if (output.json()) output.Json(shown);
  return sound ? ExitCode::kOk : ExitCode::kUnhealthy;
}

}  // namespace

void AddBackupCommands(Verb app) {
  const Verb backup = app.Add("backup", "Back up and restore a running cluster");
  backup.RequirePart();

  const Verb create = backup.Add(
      "create", "Copy every node's data into a local directory while the nodes keep running");
  const auto creation = std::make_shared<CreateRun>();
  create
      .Take("DIR", &creation->directory,
            "Backup directory; if it already holds a backup, only new files are fetched")
      .Required();
  create.Take("--without", &creation->without, "Skip this node").List().Value("NAME");
  create
      .Take("--rate", &creation->rate_mib,
            "Limit the transfer to this many MiB a second, for all nodes together")
      .Value("MIB");
  create.Flag("--supersede", &creation->supersede,
              "Cancel any other backup of these nodes that is in progress");
  create.Flag("--unverified", &creation->unverified,
              "Do not verify the copied records; run backup verify later");
  create.Does(
      [creation](const GlobalOptions& global) { return Creation(global, *creation).Run(); });

  const Verb list = backup.Add("list", "List the backups in a directory");
  const auto listed = std::make_shared<std::string>();
  list.Take("DIR", listed.get(), "Backup directory").Required();
  list.Does([listed](const GlobalOptions& global) { return RunList(global, *listed); });

  const Verb verify =
      backup.Add("verify", "Verify the checksum of every file and record in a backup");
  const auto verified = std::make_shared<VerifyRun>();
  verify.Take("DIR", &verified->directory, "Backup directory, or one backup in it").Required();
  const Option id =
      verify.Take("--backup", &verified->id, "Backup to use [the newest]").Value("ID");
  verify.Flag("--all", &verified->all, "Verify every backup in the directory").Excludes(id);
  verify.Does([verified](const GlobalOptions& global) { return RunVerify(global, *verified); });
  AddRestoreCommand(backup);
}

}  // namespace eddy::tools
