#include "tools/ctl/backup/restore_source.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <ranges>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/bucket_choice.h"
#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "ring/machine.h"
#include "server/insight/verdict/bucket_names.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/wal/rocks_log_check.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/catalog/bucket_sources.h"
#include "tools/backup/create/backup_check.h"
#include "tools/backup/create/backup_coverage.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

constexpr uint64_t kRestoreMiB = uint64_t{1} << 20;

bool IsBucketOfEveryCluster(const std::string& bucket) {
  const bool is_database = BucketSettings::ParentOf(bucket) == "redis";
  return is_database || bucket == "redis" || bucket == "default";
}

// The option and value that choose the cluster's last backup before `chosen` without the flaw.
std::optional<std::pair<std::string, std::string>> OptionForBackupWithout(
    bool (*has_flaw)(const BackupManifest&), const BackupList& list, const FoundBackup& chosen) {
  for (const FoundBackup* const other : BackupsBefore(list.backups, chosen)) {
    if (!has_flaw(*other->manifest)) {
      return std::pair(BackupsNeededBy(list.backups, *other).empty() ? "--backup" : "--up-to",
                       other->manifest->id);
    }
  }
  return std::nullopt;
}

std::vector<CopiedDirectory> DirectoriesOfBackup(const BackupManifest& manifest,
                                                 const LocalBackup& local) {
  std::vector<CopiedDirectory> directories;
  for (const BackupNode& node : manifest.nodes) {
    directories.push_back(
        {.path = local.directory() + "/" + node.name, .name = node.name, .node = node.id});
  }
  return directories;
}

// For a backup whose notes do not name them.
std::vector<std::string> LostBucketsAmong(const SettingValues& settings,
                                          const std::optional<std::string>& only) {
  const insight::LostBuckets lost = LostBucketsIn(settings);
  if (!only) return lost.Names();
  const auto table = OrderedBucket::Parse(*only);
  const std::string name = table ? std::string(ListedParent(table->parent)) : *only;
  return lost.Contains(name) ? std::vector{name} : std::vector<std::string>();
}

// These buckets come from a backup that was made before their loss.
void ClearMarksOfLoss(const std::vector<std::string>& buckets, SettingValues* settings) {
  insight::LostBuckets lost = LostBucketsIn(*settings);
  if (lost.losses.empty()) return;
  for (const std::string& bucket : buckets) lost.Reopen(bucket);
  (*settings)[std::string(insight::LostBuckets::kSetting)] = lost.ToJson().dump();
}

Error BackupIsDamaged(const std::string& path, const BackupFlaw& flaw) {
  return {Code::kCorruption,
          fmt::format("nothing was restored: {} is damaged ({}: {}). Use another backup, or pass "
                      "--despite-damage to restore the readable copies of each key",
                      path, flaw.where, flaw.what)};
}

}  // namespace

Result<BackupList> RestoreSource::List() {
  auto place = OpenBackupPlace(flags_.location);
  if (!place) return std::unexpected(place.error());
  place_ = std::move(*place);
  // These options choose among all backups.
  const bool needs_all = flags_.at || flags_.at_latest || !flags_.up_to.empty();
  auto list = needs_all ? place_->List() : place_->ListNeeded(flags_.id);
  if (!list) return list;
  for (const FoundBackup& backup : list->backups) {
    if (backup.manifest) newest_ids_[backup.cluster_id] = backup.manifest->id;
    if (!list->unread_newest_id.empty()) newest_ids_[backup.cluster_id] = list->unread_newest_id;
  }
  return list;
}

Status RestoreSource::Find(BackupList candidates) {
  candidates_ = std::move(candidates);
  return TakeChosen();
}

void RestoreSource::Hold(const FoundBackup& backup) {
  if (is_unprotected_) return;
  const Status held = place_->Hold(backup);
  if (held) return;
  is_unprotected_ = true;
  output_.Aside(fmt::format(
      "WARNING: this restore cannot protect {} from being removed while it reads it: {}. If "
      "'backup "
      "run' uses this place, pin the backup, or restore with that service's credentials and its "
      "--s3-sse options.",
      backup.path, held.error().text));
}

void RestoreSource::SayEarlier(const FoundBackup& newest, const FoundBackup& earlier,
                               const std::vector<std::string>& buckets) const {
  const auto behind = newest.manifest->created_at - earlier.manifest->created_at;
  const auto is_covered = [&](const std::string& name) {
    const auto found = newest.notes.buckets.find(name);
    return found != newest.notes.buckets.end() && found->second.is_covered;
  };
  output_.Aside(fmt::format(
      "This takes {} from backup {}, which is {} older, because later backups lack too many "
      "replicas{}.{}",
      insight::SayBuckets(buckets, buckets.size()), earlier.manifest->id,
      FormatSeconds(static_cast<uint64_t>(behind / std::chrono::seconds(1))),
      std::ranges::any_of(buckets, is_covered) ? " of some, and they can share transactions" : "",
      std::ranges::any_of(buckets, [this](const std::string& name) { return IsEventual(name); })
          ? " Eventually consistent buckets also get what the later backups have."
          : ""));
}

bool RestoreSource::FindAnother(const std::string& why) {
  // Each attempt may download a whole backup.
  constexpr size_t kRuledOutMax = 3;
  if (!flags_.at || !flags_.id.empty() || Interrupted() || ++ruled_out_ > kRuledOutMax)
    return false;
  std::vector<FoundBackup>& backups = candidates_.backups;
  std::erase_if(backups, [this](const FoundBackup& each) { return each.path == path_; });
  const RewindTarget target{.bucket = flags_.bucket, .table = flags_.table};
  std::erase_if(backups, [&](const FoundBackup& each) {
    return NearestCoveredTime({&each, 1}, target, *flags_.at) != flags_.at;
  });
  if (backups.empty()) return false;
  // Neighbours share most of their files, so the last attempt takes the newest.
  if (ruled_out_ == kRuledOutMax) backups.erase(backups.begin(), backups.end() - 1);
  output_.Aside(fmt::format("Trying another backup, because {} cannot be used: {}", path_, why));
  directories_.clear();
  return TakeChosen().has_value();
}

Status RestoreSource::TakeChosen() {
  const BackupList* const list = &candidates_;
  auto found = time_.Choose(*list);
  if (!found) {
    // The files of a backup that is damaged or was interrupted are no copies.
    if (flags_.at || !list->backups.empty() || !list->partials.empty()) {
      return std::unexpected(found.error());
    }
    const auto copies = FindCopies(flags_.location.path);
    if (copies) return TakeCopies(*copies);
    // Where there is nothing of either, a backup is what was looked for.
    const bool none = copies.error().code == Code::kInvalidArgument;
    return std::unexpected(none ? found.error() : copies.error());
  }
  if (flags_.id.empty() && !flags_.at) {
    for (const FoundBackup* needed : BackupsNeededBy(list->backups, *found)) Hold(*needed);
  }
  Hold(*found);
  auto local = place_->Open(*found);
  if (!local) return std::unexpected(local.error());
  local_ = std::move(*local);
  path_ = found->path;
  manifest_ = *found->manifest;
  notes_ = found->notes;
  cluster_ = manifest_->cluster;
  cluster_id_ = found->cluster_id;
  missing_ = manifest_->without;
  if (std::erase(missing_, kRestOfRestore) > 0 && !flags_.at) {
    const auto whole = OptionForBackupWithout(IsWithinRestore, *list, *found);
    output_.Aside("WARNING: this backup was made during an unfinished restore." +
                  (whole ? fmt::format(" For the last one before that, pass {} {}", whole->first,
                                       whole->second)
                         : ""));
  }
  if (std::erase(missing_, kLostReplicas) > 0) {
    if (const auto before = OptionForBackupWithout(FollowsLoss, *list, *found)) {
      CommandAgain again(flags_.verb);
      again.Without("--at").Without("--backup").Without("--up-to");
      command_before_loss_ = again.With(before->first, before->second).Text();
    }
    // Otherwise AddEarlierBackups knows whether it matters.
    if (flags_.at)
      output_.Aside(
          "WARNING: this backup was made after a loss of replicas, and lacks their keys.");
  }
  directories_ = DirectoriesOfBackup(*manifest_, *local_);
  std::error_code ignored;
  const std::string buckets = local_->directory() + "/" + kBucketsFileName;
  if (!std::filesystem::exists(buckets, ignored)) return {};
  const auto text = ReadWholeFile(buckets, kManifestBytesMax);
  if (!text) return std::unexpected(text.error());
  auto settings = BucketSettings::Decode(*text);
  if (settings) {
    buckets_ = std::move(*settings);
  } else if (!flags_.despite_damage) {
    return Fail(
        settings.error().code,
        fmt::format("{}: {}; with --despite-damage, this cluster's settings are used instead",
                    path_, settings.error().text));
  }
  return {};
}

Status RestoreSource::TakeCopies(const CopiedCluster& copies) {
  path_ = flags_.location.path;
  cluster_ = copies.cluster;
  directories_ = copies.directories;
  missing_ = copies.missing;
  std::vector<std::string> names;
  for (const CopiedDirectory& copy : directories_) names.push_back(copy.name);
  output_.Note(fmt::format(
      "{} holds no backup, but copies of the data directories of {}; restoring from those.", path_,
      fmt::join(names, ", ")));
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

Result<std::optional<BackupFlaw>> RestoreSource::Load(const BackupManifest& manifest,
                                                      LocalBackup* local) const {
  if (flags_.unverified && !local->is_copy()) return std::nullopt;
  Progress progress("MiB checked", RestoreShowsProgress(output_));
  uint64_t done = 0;
  const auto flaws = local->Load(manifest.nodes, [&](uint64_t bytes) {
    done += bytes;
    progress.Update(done, manifest.bytes(), done / kRestoreMiB);
    return !Interrupted();
  });
  progress.Hide();
  if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
  if (!flaws) return std::unexpected(flaws.error());
  for (const BackupFlaw& flaw : *flaws) {
    output_.Aside(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
  }
  return flaws->empty() ? std::nullopt : std::optional(flaws->front());
}

std::optional<ExitCode> RestoreSource::Verify() {
  if (!local_) return std::nullopt;
  const auto flaw = Load(*manifest_, local_.get());
  if (Interrupted()) return FailInterruptedRestore(output_);
  if (!flaw && flaw.error().code == Code::kConflict && FindAnother(flaw.error().text))
    return Verify();
  if (!flaw) return output_.FailOutsideCluster(flaw.error());
  if (!*flaw || flags_.despite_damage) return std::nullopt;
  if (FindAnother("it is damaged")) return Verify();
  return output_.Fail(BackupIsDamaged(path_, **flaw), ExitCode::kUnhealthy);
}

Status RestoreSource::ReadSettings(const std::string& name, storage::Engine* engine,
                                   StoredSettings* newest) {
  const auto identity = storage::PeekIdentity(engine);
  auto stored = identity ? DecodeSettingsRow(identity->settings)
                         : Result<StoredSettings>(std::unexpected(identity.error()));
  if (stored) {
    auto layouts = ring::LayoutHistory::Decode(identity->layouts);
    if (layouts && (!layouts_ || layouts->newest().version() > layouts_->newest().version()))
      layouts_ = *std::move(layouts);
    if (stored->version > newest->version) *newest = *std::move(stored);
    return {};
  }
  if (!flags_.despite_damage) {
    return Fail(stored.error().code,
                fmt::format("nothing was restored: the settings of {} cannot be read ({}); with "
                            "--despite-damage, those of the other nodes are used",
                            name, stored.error().text));
  }
  output_.Aside(fmt::format("BAD: {}: {}", name, stored.error().text));
  ++damaged_parts_;
  return {};
}

Result<std::vector<BackupReader::Directory>> RestoreSource::OpenAtBackup(
    const std::vector<CopiedDirectory>& nodes, const BackupManifest& backup,
    StoredSettings* settings) {
  std::vector<BackupReader::Directory> directories;
  for (const CopiedDirectory& node : nodes) {
    auto engine = time_.OpenAtBackup(node.path, backup);
    if (!engine) {
      if (!flags_.despite_damage || Interrupted()) {
        return Fail(engine.error().code, "nothing was restored: " + engine.error().text);
      }
      output_.Aside(fmt::format("BAD: {}: {}", node.name, engine.error().text));
      ++damaged_parts_;
      // If only its undo pages are damaged, a slightly later copy is better than none.
      auto later = storage::RocksEngine::OpenToRead(node.path);
      if (!later) continue;
      engine = std::unique_ptr<storage::Engine>(std::move(*later));
    }
    const Status read = ReadSettings(node.name, engine->get(), settings);
    if (!read) return std::unexpected(read.error());
    directories.push_back({.name = node.name, .engine = std::move(*engine)});
  }
  return directories;
}

Result<std::vector<BackupReader::Directory>> RestoreSource::OpenPast() {
  auto past = time_.OpenPast(local_->directory(), buckets_);
  if (!past) return std::unexpected(past.error());
  stored_ = std::move(past->settings);
  missing_ = std::move(past->missing);
  return std::move(past->directories);
}

bool RestoreSource::IsEventual(const std::string& bucket) const {
  return buckets_.known() && bucket != kBuiltInParent && !buckets_.Linearizable(bucket) &&
         !buckets_.HasLog(bucket);
}

void RestoreSource::Restrict(const BucketChoice& buckets,
                             std::span<BackupReader::Directory> directories) const {
  for (BackupReader::Directory& directory : directories) {
    directory.supplies = [this, buckets](std::string_view bucket) {
      return buckets.Contains(notes_.ListedNameOf(bucket));
    };
  }
}

Status RestoreSource::AddEarlier(const BucketSources::Earlier& source, bool covers,
                                 std::vector<BackupReader::Directory>* directories) {
  const BackupManifest& manifest = *source.backup->manifest;
  auto local = place_->Open(*source.backup);
  if (!local) return std::unexpected(local.error());
  const auto flaw = Load(manifest, local->get());
  if (!flaw) return std::unexpected(flaw.error());
  if (*flaw && !flags_.despite_damage)
    return std::unexpected(BackupIsDamaged(source.backup->path, **flaw));
  if (!covers) partial_.push_back(earlier_.size());
  Earlier& earlier = earlier_.emplace_back(
      Earlier{.backup = *source.backup, .buckets = source.buckets, .local = std::move(*local)});
  std::erase_if(earlier.buckets, [&](const auto& name) { return !covers && !IsEventual(name); });
  StoredSettings then;
  auto opened = OpenAtBackup(DirectoriesOfBackup(manifest, *earlier.local), manifest, &then);
  if (!opened) return std::unexpected(opened.error());
  const BucketChoice supplied{.names = {earlier.buckets.begin(), earlier.buckets.end()}};
  Restrict(supplied, *opened);
  for (BackupReader::Directory& directory : *opened) {
    directory.name += " of backup " + manifest.id;
    directories->push_back(std::move(directory));
  }
  // Tables may have been deleted or created since, and their items come only from here.
  const auto is_supplied = [&](const insight::Table& table) {
    const std::string parent = notes_.ListedNameOf(table.Bucket());
    return supplied.Contains(parent) && !IsEventual(parent);
  };
  const std::string prefix(insight::kTableSettingPrefix);
  for (const auto& [name, table] : TablesIn(stored_.values)) {
    if (is_supplied(table)) stored_.values.erase(prefix + name);
  }
  for (const auto& [name, table] : TablesIn(then.values)) {
    if (is_supplied(table)) stored_.values.emplace(prefix + name, then.values.at(prefix + name));
  }
  return {};
}

Status RestoreSource::FindLeftBehind(const BackupManifest& later, const LocalBackup& local) {
  StoredSettings ignored;
  auto directories = OpenAtBackup(DirectoriesOfBackup(later, local), later, &ignored);
  if (!directories) return std::unexpected(directories.error());
  Restrict(unmerged_, *directories);
  auto newer = BackupReader::Open(std::move(*directories), storage::FirstKeyOf(0));
  if (!newer) return std::unexpected(newer.error());
  BackupReader& restored = ReadFrom(0);
  std::optional<BackupRecord> taken = restored.Next();
  for (auto next = newer->Next(); next && !Interrupted(); next = newer->Next()) {
    while (taken && taken->key < next->key) taken = restored.Next();
    const lattice::CausalContext& seen = next->record.context();
    const bool is_in_restore =
        taken && taken->key == next->key
            ? taken->record == next->record ||
                  (taken->record.context() != seen && taken->record.context().Covers(seen))
            : next->record.IsTombstone();
    if (!is_in_restore)
      left_behind_[later.id].insert(notes_.ListedNameOf(storage::DecodeKey(next->key)->bucket));
  }
  return {};
}

Status RestoreSource::AddEarlierBackups(std::vector<BackupReader::Directory>* directories) {
  std::optional<std::string> only;
  if (!flags_.bucket.empty()) only = flags_.bucket;
  if (!flags_.table.empty()) {
    const TablesByName tables = TablesIn(stored_.values);
    if (!tables.contains(flags_.table)) return {};
    only = tables.at(flags_.table).Bucket();
  }
  const FoundBackup& chosen = *std::ranges::find(candidates_.backups, path_, &FoundBackup::path);
  const BucketSources sources = ChooseBucketSources(
      flags_.id.empty() ? candidates_.backups : std::span<const FoundBackup>(), chosen, only);
  uncovered_ = sources.uncovered;
  if (FollowsLoss(*manifest_) && !NamesUncoveredBucket(notes_))
    uncovered_ = LostBucketsAmong(stored_.values, only);
  if (FollowsLoss(*manifest_) && !uncovered_.empty()) {
    output_.Aside(
        fmt::format("WARNING: this backup was made after a loss of replicas, and lacks keys of {}.",
                    insight::SayBuckets(uncovered_, uncovered_.size())));
  }
  if (sources.earlier.empty()) return {};
  // Eventually consistent records merge, so the later backups add what they have of those.
  for (const auto& [backup, buckets] : sources.earlier) {
    std::ranges::copy_if(buckets, std::inserter(unmerged_.names, unmerged_.names.end()),
                         [this](const std::string& name) { return !IsEventual(name); });
  }
  Restrict({.is_inverted = true, .names = unmerged_.names}, *directories);
  for (const BucketSources::Earlier& source : sources.earlier) {
    SayEarlier(chosen, *source.backup, source.buckets);
    ClearMarksOfLoss(source.buckets, &stored_.values);
    if (Status added = AddEarlier(source, /*covers=*/true, directories); !added) return added;
  }
  for (const BucketSources::Earlier& source : sources.partial) {
    if (Status added = AddEarlier(source, /*covers=*/false, directories); !added) return added;
  }
  return {};
}

Status RestoreSource::Open() {
  auto directories =
      flags_.at ? OpenPast()
                : OpenAtBackup(directories_, manifest_.value_or(BackupManifest()), &stored_);
  if (!directories) return std::unexpected(directories.error());
  if (manifest_ && !flags_.at) {
    if (Status added = AddEarlierBackups(&*directories); !added) return added;
  }
  auto reader = BackupReader::Open(std::move(*directories), storage::FirstKeyOf(0));
  if (!reader) return std::unexpected(reader.error());
  reader_.emplace(std::move(*reader));
  if (unmerged_.names.empty()) return {};
  Status compared = FindLeftBehind(*manifest_, *local_);
  for (const size_t i : partial_) {
    if (compared) compared = FindLeftBehind(*earlier_[i].backup.manifest, *earlier_[i].local);
  }
  return compared;
}

WallTime RestoreSource::OldestMoment() const {
  if (!manifest_) return {};
  WallTime oldest = std::min(manifest_->created_at, time_.Moment().value_or(WallTime::max()));
  for (const Earlier& each : earlier_) oldest = std::min(oldest, each.backup.manifest->created_at);
  return oldest;
}

ClusterAncestors RestoreSource::Ancestors() const {
  if (!manifest_) return {};
  ClusterAncestors ancestors = notes_.ancestors;
  ancestors[cluster_id_] = newest_ids_.at(cluster_id_);
  return ancestors;
}

std::string RestoreSource::id() const {
  std::string ids = manifest_ ? manifest_->id : directories_.front().node.ToHex();
  for (const Earlier& each : earlier_) ids += "+" + each.backup.manifest->id;
  return ids;
}

BackupReader& RestoreSource::ReadFrom(uint64_t token) {
  reader_->Seek(storage::FirstKeyOf(token));
  return *reader_;
}

// Where the settings were never changed at run time, they were in the nodes' configuration.
SettingValues RestoreSource::Settings(const SettingValues& current) {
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
  BucketSettings::Own buckets = BucketPropertiesIn(current);
  Progress progress("records read", RestoreShowsProgress(output_));
  BackupReader& records = ReadFrom(0);
  for (auto next = records.Next(); next && !Interrupted(); next = records.Next()) {
    progress.Update(0, std::nullopt, records.rows());
    if (!next->voted || next->record.IsTombstone()) continue;
    const std::string bucket(storage::DecodeKey(next->key)->bucket);
    const bool is_chosen =
        flags_.table.empty() && (flags_.bucket.empty() || bucket == flags_.bucket);
    if (is_chosen && !IsOrderedBucket(bucket) && IsUtf8(bucket)) {
      buckets[bucket]["consistency"] = R"("linearizable")";
    }
  }
  SetBucketProperties(buckets, &settings);
  return settings;
}

Status RestoreSource::CheckBucket(const SettingValues& settings) {
  const std::string& wanted = flags_.bucket;
  if (wanted.empty() || IsBucketOfEveryCluster(wanted)) return {};
  std::set<std::string> names;
  for (const auto& [name, properties] : BucketPropertiesIn(settings)) {
    if (name == wanted) return {};
    if (!name.empty()) names.insert(Quoted(name));
  }
  Progress progress("records read", RestoreShowsProgress(output_));
  BackupReader& records = ReadFrom(0);
  for (auto next = records.Next(); next && !Interrupted(); next = records.Next()) {
    progress.Update(0, std::nullopt, records.rows());
    const auto named = storage::DecodeKey(next->key);
    if (!named || IsOrderedBucket(named->bucket)) continue;
    if (named->bucket == wanted) return {};
    if (names.size() < kRestoreShownMax) names.insert(Quoted(named->bucket));
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing was restored: the backup has no bucket {}; it has {}{}{}",
                          Quoted(wanted), names.empty() ? "none" : "", fmt::join(names, ", "),
                          names.size() < kRestoreShownMax ? "" : ", ..."));
}

bool RestoreSource::IsOf(const GlobalOptions& global, const wire::NodeStatus& status) const {
  const bool shares_member =
      std::ranges::any_of(status.members, [&](const wire::MemberStatus& member) {
        return std::ranges::find(directories_, member.id, &CopiedDirectory::node) !=
               directories_.end();
      });
  // Every member may have been replaced since the backup.
  return shares_member || (manifest_ && manifest_->identity != Digest() &&
                           manifest_->identity == AskClusterIdentity(global, status));
}

bool RestoreSource::LacksMachines(const BucketSettings& buckets) const {
  // Open has refused a time for which too many are.
  if (flags_.at) return false;
  if (!uncovered_.empty()) return true;
  if (!notes_.buckets.empty()) return false;
  if (layouts_ && !missing_.empty()) {
    std::set<NodeId> present;
    for (const CopiedDirectory& node : directories_) present.insert(node.node);
    return !std::ranges::all_of(layouts_->live(), [&](const ring::Layout& layout) {
      return HoldAllWrites(present, layout, buckets);
    });
  }
  std::set<std::string_view> machines;
  for (const std::string& name : missing_) machines.insert(ring::MachineOf(name));
  const size_t missing = machines.size();
  for (const CopiedDirectory& node : directories_) machines.insert(ring::MachineOf(node.name));
  return missing >= buckets.WriteQuorumMin(machines.size());
}

CommandAgain RestoreSource::Again() const {
  CommandAgain again(flags_.verb);
  if (manifest_)
    again.Without("--up-to").With(earlier_.empty() ? "--backup" : "--up-to", manifest_->id);
  if (flags_.at) again.With("--at", FormatUnixSecond(*flags_.at));
  return again;
}

std::optional<uint64_t> RestoreSource::RowCount() const {
  const auto rows = manifest_ && earlier_.empty() ? manifest_->rows() : std::nullopt;
  return rows ? std::optional(rows->records + rows->hints) : std::nullopt;
}

}  // namespace eddy::tools
