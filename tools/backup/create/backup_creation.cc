#include "tools/backup/create/backup_creation.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/version.h"
#include "ring/machine.h"
#include "server/insight/settings/restores.h"
#include "server/insight/verdict/liveness.h"
#include "tools/backup/catalog/backup_order.h"
#include "tools/backup/catalog/bucket_sources.h"
#include "tools/backup/catalog/cluster_lineage.h"
#include "tools/backup/create/backup_cut.h"
#include "tools/backup/create/backup_reports.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

constexpr size_t kLayoutChangesPerBackupMax = 5;

// As opposed to a refusal of this user or program, or another backup that is in the way.
bool IsFaultOfNode(const Error& error) {
  if (error.code == Code::kConflict)
    return error.text.contains("disk was nearly full") ||
           error.text.contains("since the node started") || error.text.contains("undo.save");
  return error.code != Code::kDenied && error.code != Code::kUnsupported &&
         error.code != Code::kInvalidArgument;
}

std::vector<insight::BackupGap> GapsOfBackup(const BackupList& list, const FoundBackup& backup) {
  // The nodes store and exchange the names, and each becomes a metric.
  size_t names_left = 128;
  std::vector<insight::BackupGap> gaps;
  const auto add = [&](std::vector<std::string> names, std::optional<uint64_t> behind_seconds) {
    const size_t count = names.size();
    names.resize(std::min(count, names_left));
    names_left -= names.size();
    gaps.push_back({.buckets = std::move(names), .count = count, .behind_seconds = behind_seconds});
  };
  const BucketSources sources = ChooseBucketSources(list.backups, backup);
  if (!sources.uncovered.empty()) add(sources.uncovered, std::nullopt);
  for (const BucketSources::Earlier& source : sources.earlier) {
    const auto behind = backup.manifest->created_at - source.backup->manifest->created_at;
    add(source.buckets, static_cast<uint64_t>(behind / std::chrono::seconds(1)));
  }
  return gaps;
}

}  // namespace

Status BackupCreation::AskCluster() {
  auto place = OpenBackupPlace(options_.location);
  if (!place) return std::unexpected(place.error());
  place_ = std::move(*place);
  return DescribeCluster();
}

Status BackupCreation::DescribeCluster() {
  const auto status = AskStatus(global_);
  if (!status) return std::unexpected(status.error());
  status_ = *status;
  manifest_.without.clear();
  absences_.clear();
  if (CheckForLostKeys(global_, *status, "").value_or(true)) {
    manifest_.without.emplace_back(kLostReplicas);
  }
  auto terms = AskTerms(global_);
  if (!terms) return std::unexpected(terms.error());
  buckets_ = std::move(terms->buckets);
  clock_ = terms->clock;
  manifest_.software = "eddyctl " + std::string(FullVersion());
  manifest_.cluster = status->cluster;
  manifest_.identity = AskClusterIdentity(global_, *status);
  manifest_.layout_version = status->layout_version;
  manifest_.partitions = status->partitions;
  notes_.ancestors = AskAncestors(global_, *status);
  return ChooseMembers(*status);
}

Status BackupCreation::ChooseMembers(const wire::NodeStatus& status) {
  // A node that is only slow belongs in the backup.
  GlobalOptions patient = global_;
  patient.member_timeout = global_.timeout;
  const std::vector<insight::NodeView> views = AskMemberViews(patient, status);
  members_ = std::make_unique<BackupMembers>(views, AskBucketRules(global_, status, views));
  for (const std::string& name : options_.without) {
    bool is_known = false;
    for (const insight::NodeView& view : views) {
      if (view.member.name != name && ring::MachineOf(view.member.name) != name) continue;
      is_known = true;
      members_->LeaveOut(view.member.name);
    }
    // A service goes on when the member has been removed.
    if (is_known || options_.every_seconds > 0) continue;
    return Fail(
        Code::kInvalidArgument,
        fmt::format("there is no member {} to skip: eddyctl members lists them", Quoted(name)));
  }
  if (members_->included().empty())
    return Fail(views.empty() ? Code::kUnavailable : Code::kInvalidArgument,
                "no node is left to back up");
  Status enough;
  for (const insight::NodeView& view : views) {
    const std::string& name = view.member.name;
    if (std::ranges::count(members_->left_out(), name, &wire::MemberStatus::name) > 0) continue;
    if (IsRefusal(view.status)) return std::unexpected(view.status.error());
    std::string why;
    if (!view.status) {
      why = view.status.error().text;
    } else if (view.status->node != view.member.id) {
      why = view.status->reason;
    } else if (insight::CounterOf(view, "now_missed_removal") > 0U) {
      why = "it has missed a removal of tombstones, so its data could bring deleted keys back";
    } else if (insight::IsOutOfSpace(view)) {
      why =
          "its disk is nearly full, and a backup would keep deleted files there: free some disk "
          "space first";
    }
    if (!why.empty())
      enough = LeaveOut(name, {Code::kUnavailable, fmt::format("node {}: {}", name, why)});
  }
  return enough;
}

Status BackupCreation::LeaveOut(const std::string& name, const Error& why) {
  if (!members_->LeaveOut(name)) return std::unexpected(why);
  absences_.push_back(why.text);
  const Status covered = members_->CheckCoverage();
  if (covered || (options_.every_seconds > 0 && members_->CoversAnyBucket())) return {};
  if (why.text.contains("free some disk space")) {
    return Fail(
        why.code,
        why.text +
            ", or lower disk_reserve_percent in [storage] and reload the node; then try again");
  }
  return Fail(why.code, fmt::format("{}; {}. Start or repair the missing nodes and try again, or "
                                    "accept that and skip them with --without",
                                    why.text, covered.error().text));
}

Status BackupCreation::Make() {
  if (Status locked = place_->LockForCreate(); !locked) return locked;
  for (size_t layouts_left = kLayoutChangesPerBackupMax;;) {
    Status made = Begin();
    if (made) made = Fetch();
    if (made) made = ReadRows();
    if (made) return Finish();
    if (has_new_layout_ && !Interrupted() && layouts_left-- > 0) {
      if (Status asked = DescribeCluster(); !asked) return asked;
      continue;
    }
    if (!node_failed_ || Interrupted() || !IsFaultOfNode(made.error())) return made;
    if (Status spared = LeaveOut(failed_node_, made.error()); !spared) return spared;
  }
}

Status BackupCreation::Begin() {
  sources_.clear();
  flaws_.clear();
  manifest_.nodes.clear();
  node_failed_ = has_new_layout_ = false;
  // A service has all manifests in its memory, and watches for other clusters over all of them.
  const auto list = options_.every_seconds > 0 ? place_->List() : place_->ListNeeded("");
  if (!list) return std::unexpected(list.error());
  for (const FoundBackup& backup : list->backups) {
    if (!backup.manifest || backup.manifest->cluster == manifest_.cluster) continue;
    return Fail(Code::kWrongCluster,
                fmt::format("{} holds backups of cluster {}, but this is cluster {}: use a "
                            "separate directory for each cluster",
                            options_.location.path, backup.manifest->cluster, manifest_.cluster));
  }
  earlier_ = *list;
  auto marks = BackupMarks::List(place_->store_of_marks());
  if (!marks) return std::unexpected(marks.error());
  marks_ = *std::move(marks);
  // Rounds that keep failing must not fill the place. Those at the ends have the most to reuse.
  if (options_.every_seconds > 0 && list->partials.size() > 3) {
    (void)place_->RemovePartials({list->partials.begin() + 1, list->partials.end() - 2});
  }
  ChooseId(*list);
  auto writer = place_->Begin(manifest_.id, options_.full ? std::nullopt : std::optional(*list));
  if (!writer) return std::unexpected(writer.error());
  writer_ = std::move(*writer);
  if (options_.every_seconds > 0) writer_->TrustStoredFiles();
  return MakeSources();
}

WallTime BackupCreation::ClusterNow() const {
  return clock_.Now() - std::chrono::milliseconds(status_.clock_error_ms);
}

void BackupCreation::ChooseId(const BackupList& list) {
  for (manifest_.created_at = ClusterNow();; manifest_.created_at += std::chrono::milliseconds(1)) {
    manifest_.id = BackupIdAt(manifest_.created_at);
    path_ = place_->PathOf(manifest_.id);
    const bool taken = std::ranges::count(list.backups, path_, &FoundBackup::path) > 0 ||
                       std::ranges::count(list.partials, path_ + kPartialSuffix) > 0;
    if (!taken) return;
  }
}

Status BackupCreation::MakeSources() {
  for (const wire::MemberStatus& member : members_->included()) {
    if (!IsBackupName(member.name)) {
      return Fail(Code::kUnsupported,
                  fmt::format("the name of node {} cannot be used as a directory name: skip the "
                              "node with --without, or rename it",
                              Quoted(member.name)));
    }
    auto sink = writer_->SinkFor(member.name);
    if (!sink) return std::unexpected(sink.error());
    BackupFetchOptions options{.id = manifest_.id,
                               .supersede = options_.supersede,
                               .damaged = marks_.DamagedFilesOf(member.id)};
    sources_.push_back(
        {.name = member.name,
         .id = member.id,
         .address = AddressOf(member),
         .fetch = std::make_unique<BackupFetch>(std::move(options), std::move(*sink))});
  }
  return {};
}

void BackupCreation::NoteRestores() {
  if (IsWithinRestore(manifest_)) return;
  for (const wire::MemberStatus& member : members_->included()) {
    const auto process =
        AskJson(global_, AddressOf(member), "process.show", nlohmann::ordered_json::object());
    std::vector<insight::RestoreView> restores;
    if (process) insight::AddRestoresOfProcess(*process, &restores);
    if (!restores.empty()) manifest_.without.emplace_back(kRestOfRestore);
    // A member that is cut off may have outdated settings.
    if (!restores.empty() || (process && member.reachable)) return;
  }
}

Status BackupCreation::Cut() {
  const BackupCut cut{.id = manifest_.id,
                      .supersede = options_.supersede,
                      .members = members_->included(),
                      .left_out = members_->left_out(),
                      .layouts = members_->Layouts(),
                      .patience = std::chrono::minutes(members_->CanSpareAnyOne() ? 1 : 10)};
  auto history = TakeCheckpoints(global_, cut, buckets_, &failed_node_);
  if (!history) return std::unexpected(history.error());
  manifest_.history = *std::move(history);
  for (const BackupSource& source : sources_) source.fetch->RequireExisting();
  return {};
}

// Partitions may have moved to a member that the backup does not include.
Status BackupCreation::CheckLayout() {
  has_new_layout_ = std::ranges::any_of(AskMemberViews(global_, status_), [&](const auto& view) {
    return view.status && view.status->node == view.member.id &&
           view.status->layout_newest > status_.layout_newest;
  });
  if (!has_new_layout_) return {};
  return Fail(Code::kConflict,
              "the members keep changing, or the node of --node has not heard of their last "
              "change: run `eddyctl cluster wait` and try again, or name another node");
}

Status BackupCreation::Fetch() {
  Progress progress("MiB", options_.shows_progress);
  Status alive;
  const auto report = [&]() -> Status {
    uint64_t done = 0;
    uint64_t total = 0;
    for (const BackupSource& source : sources_) {
      done += source.fetch->bytes_fetched() + source.fetch->bytes_kept();
      total += source.fetch->bytes_total();
    }
    progress.Update(done, total, done >> 20);
    if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
    return alive = writer_->KeepAlive();
  };
  NoteRestores();
  Status fetched = Cut();
  if (fetched) fetched = CheckLayout();
  if (fetched) NoteRestores();
  if (fetched) fetched = TransferBackup(global_, options_.rate_mib << 20, report, &sources_);
  progress.Hide();
  ReleaseBackup(global_, manifest_.id, sources_);
  const bool place_failed = !alive || std::ranges::any_of(sources_, [](const auto& source) {
    return source.fetch->sink_failed();
  });
  node_failed_ = !fetched && !place_failed;
  for (const BackupSource& source : sources_) {
    fetched_bytes_ += source.fetch->bytes_fetched();
    if (source.has_failed) failed_node_ = source.name;
  }
  return fetched;
}

Status BackupCreation::ReadRows() {
  Progress progress("MiB checked", options_.shows_progress);
  uint64_t done = 0;
  for (BackupSource& source : sources_) {
    BackupNode node{.name = source.name,
                    .id = source.id,
                    .software = source.software,
                    .rows = std::nullopt,
                    .files = source.fetch->files()};
    const auto directory = writer_->DirectoryOf(source.name);
    if (directory && !options_.unverified) {
      auto checked = CheckRows(*directory, manifest_.cluster, node, [&](uint64_t bytes) {
        done += bytes;
        progress.Update(done, std::nullopt, done >> 20);
        return !Interrupted();
      });
      if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
      if (!checked) {
        node_failed_ = true;
        failed_node_ = source.name;
        return Fail(checked.error().code,
                    fmt::format("node {}: the files fetched from it are unreadable: {}",
                                source.name, checked.error().text));
      }
      node.rows = checked->rows;
      flaws_.insert(flaws_.end(), checked->flaws.begin(), checked->flaws.end());
    }
    manifest_.nodes.push_back(std::move(node));
  }
  return {};
}

// From here on it is a backup.
Status BackupCreation::Finish() {
  for (const wire::MemberStatus& member : members_->left_out())
    manifest_.without.push_back(member.name);
  notes_.buckets = members_->Coverage();
  // Then it is not known which buckets the loss has hit.
  if (FollowsLoss(manifest_) && !NamesUncoveredBucket(notes_)) notes_.buckets.clear();
  Status committed = writer_->Commit(
      manifest_, {{kBucketsFileName, buckets_.Encode()}, {kNotesFileName, notes_.Encode()}});
  if (!committed) return committed;
  marks_.ForgetDamage(place_->store_of_marks(), manifest_);
  if (options_.every_seconds > 0) {
    const Status marked =
        SetBackupMark(place_->store_of_marks(), manifest_.id, BackupMark::kService);
    if (!marked)
      global_.output.Aside("WARNING: this backup will not be thinned out: " + marked.error().text);
  }
  if (!writer_->warning().empty()) global_.output.Aside("WARNING: " + writer_->warning());
  if (Status removed = place_->RemovePartials(earlier_.partials); !removed) {
    global_.output.Note(removed.error().text);
  }
  const auto own = std::ranges::find_if(earlier_.backups, [this](const FoundBackup& each) {
    return each.manifest && each.manifest->IsOfSameCluster(manifest_);
  });
  std::string cluster_id = own == earlier_.backups.end() ? ClusterIdOf(manifest_) : own->cluster_id;
  earlier_.backups.push_back(
      {.path = path_, .manifest = manifest_, .cluster_id = std::move(cluster_id), .notes = notes_});
  event_ = DescribeBackup();
  WarnOfGaps();
  WarnOfEarlierCluster();
  if (!Counts()) return {};
  insight::BackupRecord news;
  (HasAllWrites() ? news.made : news.partial) = event_;
  if (manifest_.rows()) news.verified = VerificationOf(options_.location, manifest_, flaws_);
  ReportToCluster(global_, news, &manifest_);
  return {};
}

bool BackupCreation::Counts() const {
  const auto is_covered = [](const auto& bucket) { return bucket.second.is_covered; };
  return HasAllWrites() ||
         (!IsWithinRestore(manifest_) && std::ranges::any_of(notes_.buckets, is_covered));
}

bool BackupCreation::HasAllWrites() const {
  return !FollowsLoss(manifest_) && !IsWithinRestore(manifest_) && members_->CheckCoverage() &&
         !NamesUncoveredBucket(notes_);
}

insight::BackupEvent BackupCreation::DescribeBackup() const {
  const FoundBackup& made = earlier_.backups.back();
  // Reports are by this machine's clock.
  insight::BackupEvent event =
      EventAt(WallTimeNow() - (ClusterNow() - manifest_.created_at), options_.location);
  event.id = manifest_.id;
  event.without = manifest_.without;
  event.every_seconds = options_.every_seconds;
  event.gaps = GapsOfBackup(earlier_, made);
  event.rivals = ClusterLineage(earlier_).RivalsOf(made.cluster_id, manifest_.created_at);
  return event;
}

std::vector<std::string> BackupCreation::Warnings() const {
  std::vector<std::string> warnings;
  if (Counts() && !event_.gaps.empty()) {
    const insight::BackupView view{.record = {.partial = event_}, .now = WallTimeNow()};
    warnings.push_back(fmt::format("without {}, this backup covers only some buckets: {}",
                                   Listed(manifest_.without), view.SayGaps()));
  }
  for (const std::string& rival : event_.rivals) {
    warnings.push_back(
        fmt::format("another cluster (id {}) also backs up to {}, so a restore from there needs "
                    "--cluster. Give each cluster a destination of its own",
                    rival, options_.location.path));
  }
  return warnings;
}

void BackupCreation::WarnOfGaps() const {
  const Status covered = members_->CheckCoverage();
  for (const std::string& absence : absences_) {
    global_.output.Aside(fmt::format("WARNING: {}this backup lacks {}",
                                     covered ? "the other replicas suffice, but " : "", absence));
  }
  if (!covered && !Counts()) {
    global_.output.Aside(fmt::format(
        "WARNING: {}, so this one does not count as the last good backup.", covered.error().text));
  } else if (members_->left_out().size() > 1) {
    global_.output.Aside(
        "WARNING: if the missing nodes are cut off and still serve clients, this backup lacks the "
        "writes that they accept with sloppy quorums.");
  }
  if (IsWithinRestore(manifest_)) {
    global_.output.Aside(
        "WARNING: a restore is unfinished, so this backup does not count as the last good one. "
        "'eddyctl status' shows how to continue or abandon the restore.");
  }
}

void BackupCreation::WarnOfEarlierCluster() const {
  if (earlier_.backups.size() < 2) return;
  const FoundBackup& last = *(earlier_.backups.end() - 2);
  if (!last.manifest || last.manifest->IsOfSameCluster(manifest_) ||
      notes_.ancestors.contains(last.cluster_id) ||
      std::ranges::count(event_.rivals, last.cluster_id) > 0)
    return;
  global_.output.Aside(fmt::format(
      "WARNING: the previous backup is of another cluster named {} (id {}). "
      "If this cluster has lost that data, restore it: eddyctl backup restore {} --cluster {}",
      manifest_.cluster, last.cluster_id, options_.location.Words(), last.cluster_id));
}

}  // namespace eddy::tools
