#include "tools/ctl/backup/restore_source.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "ring/machine.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/wal/rocks_log_check.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/create/backup_check.h"
#include "tools/backup/create/backup_coverage.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"

namespace eddy::tools {

namespace {

constexpr uint64_t kRestoreMiB = uint64_t{1} << 20;

bool IsBucketOfEveryCluster(const std::string& bucket) {
  const bool is_database = BucketSettings::ParentOf(bucket) == "redis";
  return is_database || bucket == "redis" || bucket == "default";
}

// The id of the cluster's last backup before `id` that does not have the flaw; empty if none.
std::string EarlierBackupWithout(bool (*has_flaw)(const BackupManifest&), const BackupList& list,
                                 const std::string& cluster_id, const std::string& id) {
  std::string last;
  for (const FoundBackup& other : list.backups) {
    if (other.manifest && other.cluster_id == cluster_id && other.manifest->id < id &&
        !has_flaw(*other.manifest)) {
      last = other.manifest->id;
    }
  }
  return last;
}

}  // namespace

Status RestoreSource::Find() {
  auto place = OpenBackupPlace(flags_.location);
  if (!place) return std::unexpected(place.error());
  place_ = std::move(*place);
  const auto list = place_->List();
  if (!list) return std::unexpected(list.error());
  candidates_ = *list;
  return TakeChosen();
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
  place_->Hold(*found);
  auto local = place_->Open(*found);
  if (!local) return std::unexpected(local.error());
  local_ = std::move(*local);
  path_ = found->path;
  manifest_ = std::move(*found->manifest);
  cluster_ = manifest_->cluster;
  if (flags_.id.empty() && !flags_.at)
    others_ = LastBackupsOfOtherClusters(*list, found->cluster_id);
  missing_ = manifest_->without;
  if (std::erase(missing_, kRestOfRestore) > 0 && !flags_.at) {
    const std::string whole =
        EarlierBackupWithout(IsWithinRestore, *list, found->cluster_id, manifest_->id);
    output_.Aside("WARNING: this backup was made during an unfinished restore." +
                  (whole.empty() ? "" : " For the last one before that, pass --backup " + whole));
  }
  if (std::erase(missing_, kLostReplicas) > 0) {
    last_before_loss_ = EarlierBackupWithout(FollowsLoss, *list, found->cluster_id, manifest_->id);
    output_.Aside("WARNING: this backup was made after a loss of replicas, and lacks their keys.");
  }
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

std::optional<ExitCode> RestoreSource::Verify() {
  if (!local_ || (flags_.unverified && !local_->is_copy())) return std::nullopt;
  Progress progress("MiB checked", RestoreShowsProgress(output_));
  uint64_t done = 0;
  const auto loaded = local_->Load(manifest_->nodes, [&](uint64_t bytes) {
    done += bytes;
    progress.Update(done, manifest_->bytes(), done / kRestoreMiB);
    return !Interrupted();
  });
  progress.Hide();
  if (Interrupted()) return FailInterruptedRestore(output_);
  if (!loaded && loaded.error().code == Code::kConflict && FindAnother(loaded.error().text))
    return Verify();
  if (!loaded) return output_.FailOutsideCluster(loaded.error());
  const std::vector<BackupFlaw>& flaws = *loaded;
  if (flaws.empty()) return std::nullopt;
  for (const BackupFlaw& flaw : flaws) {
    output_.Aside(fmt::format("BAD: {}: {}", flaw.where, flaw.what));
  }
  if (flags_.despite_damage) return std::nullopt;
  if (FindAnother("it is damaged")) return Verify();
  return output_.Fail(
      {Code::kCorruption,
       fmt::format("nothing was restored: {} is damaged ({}: {}). Use another backup, or pass "
                   "--despite-damage to restore the readable copies of each key",
                   path_, flaws.front().where, flaws.front().what)},
      ExitCode::kUnhealthy);
}

Status RestoreSource::ReadSettings(const std::string& name, storage::Engine* engine) {
  const auto identity = storage::PeekIdentity(engine);
  auto stored = identity ? DecodeSettingsRow(identity->settings)
                         : Result<StoredSettings>(std::unexpected(identity.error()));
  if (stored) {
    auto layouts = ring::LayoutHistory::Decode(identity->layouts);
    if (layouts && (!layouts_ || layouts->newest().version() > layouts_->newest().version()))
      layouts_ = *std::move(layouts);
    if (stored->version > stored_.version) stored_ = *std::move(stored);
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

Result<std::vector<BackupReader::Directory>> RestoreSource::OpenAtBackup() {
  std::vector<BackupReader::Directory> directories;
  for (const CopiedDirectory& node : directories_) {
    auto engine = time_.OpenAtBackup(node.path);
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
    const Status read = ReadSettings(node.name, engine->get());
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

Status RestoreSource::Open(const GlobalOptions& global, const wire::NodeStatus& target) {
  auto directories = flags_.at ? OpenPast() : OpenAtBackup();
  if (!directories) return std::unexpected(directories.error());
  auto reader = BackupReader::Open(std::move(*directories), storage::FirstKeyOf(0));
  if (!reader) return std::unexpected(reader.error());
  reader_.emplace(std::move(*reader));
  return CheckOtherClusters(global, target);
}

// A cluster that has come back empty goes on making backups, so the newest is not always meant.
Status RestoreSource::CheckOtherClusters(const GlobalOptions& global,
                                         const wire::NodeStatus& target) {
  if (others_.empty()) return {};
  const BackupManifest& other = *others_.front().manifest;
  const std::string advice =
      fmt::format("the last backup of an earlier cluster (id {}) is {}. To restore that one: {}",
                  others_.front().cluster_id, other.id,
                  CommandAgain(flags_.verb).With("--backup", other.id).Text());
  const bool is_empty = !flags_.continue_from && !reader_->Next();
  if (is_empty) {
    return Fail(Code::kConflict,
                fmt::format("nothing was restored: the newest backup, {}, has no keys, and {}",
                            manifest_->id, advice));
  }
  // Applications write to a new cluster before anybody restores it.
  const bool may_be_new = manifest_->created_at - other.created_at < std::chrono::days(1) ||
                          manifest_->bytes() < other.bytes() / 2;
  if (may_be_new && !flags_.continue_from && IsOf(global, target)) {
    return Fail(Code::kConflict,
                fmt::format("nothing was restored: the newest backup is of this new cluster itself "
                            "(to restore it, pass --backup {}), and {}",
                            manifest_->id, advice));
  }
  output_.Aside(fmt::format("This restores the newest backup, {}, but {}", manifest_->id, advice));
  return {};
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
  if (manifest_) again.With("--backup", manifest_->id);
  if (flags_.at) again.With("--at", FormatUnixSecond(*flags_.at));
  return again;
}

std::optional<uint64_t> RestoreSource::RowCount() const {
  const auto rows = manifest_ ? manifest_->rows() : std::nullopt;
  return rows ? std::optional(rows->records + rows->hints) : std::nullopt;
}

}  // namespace eddy::tools
