#include "tools/ctl/backup/restore_time.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "storage/features/log/log_row.h"
#include "storage/features/transaction_buckets.h"
#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"
#include "tools/backup/restore/rewound_nodes.h"
#include "tools/backup/typed_time.h"
#include "tools/ctl/command_again.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

std::vector<ring::Member> MembersOfBackup(const BackupManifest& manifest) {
  std::vector<ring::Member> members;
  for (const BackupNode& node : manifest.nodes) {
    members.emplace_back().name = node.name;
    members.back().id = node.id;
  }
  for (const std::string& name : manifest.without) {
    if (name != kLostReplicas && name != kRestOfRestore) members.emplace_back().name = name;
  }
  return members;
}

// A sentence that shows a mistyped name. Empty if the target has a history, or nothing has one.
std::string SayOtherHistories(const std::vector<FoundBackup>& backups, const RewindTarget& target) {
  std::set<std::string> labels;
  for (const FoundBackup& backup : backups) {
    if (!backup.manifest || !backup.manifest->history) continue;
    for (const BucketHistory& each : backup.manifest->history->buckets) labels.insert(each.Label());
  }
  if (target.is_all() || labels.empty() || labels.contains(target.Label())) return "";
  return fmt::format(" Check the name: the backups have a history only of {}.",
                     Listed(std::vector<std::string>(labels.begin(), labels.end())));
}

}  // namespace

Result<FoundBackup> RestoreTime::Choose(const BackupList& list) {
  auto named = ChooseBackup(flags_.location, list, flags_.id);
  if (!flags_.at) {
    if (named) chosen_ = *named->manifest;
    return named;
  }
  if (!named && (!flags_.id.empty() || list.backups.empty())) return named;
  at_ = *flags_.at;
  others_ = list.backups;
  const std::vector<FoundBackup> allowed =
      flags_.id.empty() ? list.backups : std::vector<FoundBackup>(1, *named);
  const FoundBackup* const found = ChooseBackupAt(allowed, target(), at_);
  if (found == nullptr) return Refuse("", std::nullopt);
  // A copy of a cluster usually has the same name, and may write to the same place.
  std::vector<FoundBackup> foreign = allowed;
  std::erase_if(foreign,
                [&](const FoundBackup& each) { return each.cluster_id == found->cluster_id; });
  if (const FoundBackup* const rival = ChooseBackupAt(foreign, target(), at_)) {
    return Fail(
        Code::kConflict,
        fmt::format("nothing was restored: backups of different clusters cover that time. "
                    "Choose {} (cluster id {}) or {} (cluster id {}) with --cluster. To see "
                    "them: eddyctl backup list {}",
                    found->manifest->id, found->cluster_id, rival->manifest->id, rival->cluster_id,
                    flags_.location.Words()));
  }
  chosen_ = *found->manifest;
  history_ = chosen_.history.value_or(BackupHistory());
  tick_ = history_.TickEndedBy(at_);
  std::erase_if(others_, [&](const FoundBackup& each) { return each.path == found->path; });
  return *found;
}

std::unexpected<Error> RestoreTime::Refuse(const std::string& why,
                                           std::optional<uint64_t> later) const {
  std::optional<uint64_t> nearest = NearestCoveredTime(others_, target(), at_);
  const FoundBackup* const other = nearest ? ChooseBackupAt(others_, target(), *nearest) : nullptr;
  // An earlier backup may still have the departed members. A later one knows no more about them.
  const bool earlier_covers =
      nearest == at_ && other != nullptr && other->manifest->id < chosen_.id;
  const bool prefers_later =
      later && !earlier_covers && (!nearest || *nearest >= at_ || *later + *nearest < 2 * at_);
  if (prefers_later) nearest = later;
  const std::string& id = chosen_.id.empty() ? flags_.id : chosen_.id;
  std::string text =
      fmt::format("nothing was restored: {} {} at {}{}.",
                  id.empty() ? "no backup covers" : "backup " + id + " does not cover",
                  target().Label(), FormatUnixSecond(at_), why);
  CommandAgain again(flags_.verb);
  // The operator has agreed to other values, and a token would skip keys.
  again.Without("--yes").Without("--continue-from");
  if (!nearest) {
    const std::string names = chosen_.id.empty() ? SayOtherHistories(others_, target()) : "";
    text += fmt::format(
        "{} {} takes point_in_time=true from before that time, and a backup from after it. To "
        "restore the time of a backup: {}",
        names, names.empty() ? "That" : "If the name is right, --at", again.Without("--at").Text());
    return Fail(Code::kConflict, text);
  }
  if (at_ > UnixSecondOf(WallTimeNow())) {
    text += " That time is in the future.";
  } else if (why.empty() && NearestCoveredTime(others_, target(), UINT64_MAX).value_or(0) < at_) {
    text += " A backup covers only earlier times, so make a new one first.";
  }
  if (!id.empty() && !prefers_later && other != nullptr)
    again.With("--backup", other->manifest->id);
  const std::string time = FormatUnixSecond(*nearest);
  return Fail(Code::kConflict, fmt::format("{} The nearest covered time is {}: {}", text, time,
                                           again.With("--at", time).Text()));
}

Result<std::unique_ptr<storage::Engine>> RestoreTime::MakeScratch() {
  auto folder = WorkFolder::Create(flags_.location.WorkDirectory());
  if (!folder) return std::unexpected(folder.error());
  scratch_.push_back(std::move(*folder));
  auto engine = storage::RocksEngine::Open(
      {.path = scratch_.back()->path(),
       .memory_limit_bytes = 2 * storage::RocksEngine::kMemoryLimitBytesMin});
  if (!engine) return Fail(Code::kIo, engine.error().text);
  return std::unique_ptr<storage::Engine>(std::move(*engine));
}

storage::RewindOptions RestoreTime::OptionsFor(uint64_t tick, Progress* progress) {
  return {.tick = tick,
          .make_scratch = [this] { return MakeScratch(); },
          .progress =
              [progress, done = uint64_t{0}](uint64_t bytes) mutable {
                done += bytes;
                progress->Update(done, std::nullopt, done >> 20);
                return !Interrupted();
              },
          .is_wanted = [this](std::string_view key) { return NeedsRow(key); }};
}

bool RestoreTime::NeedsRow(std::string_view key) const {
  const std::string_view bucket = storage::BucketIn(key);
  if (const auto ordered = OrderedBucket::Parse(bucket)) {
    if (ordered->kind != OrderedBucket::Kind::kItems || ordered->id == OrderedBucket::kSystemId ||
        flags_.copies_bucket())
      return false;
    if (flags_.table.empty())
      return flags_.bucket.empty() || flags_.bucket == ListedParent(ordered->parent);
    // Only the rewound settings tell the table's bucket for certain.
    const BucketHistory* const known = chosen_.history ? chosen_.history->Find(bucket) : nullptr;
    return known == nullptr || known->table.empty() || known->table == flags_.table;
  }
  if (target().is_all()) return true;
  if (storage::IsLogKey(key)) return bucket == storage::NameOfLog(flags_.bucket).first;
  // A transaction of any bucket may have locked the wanted keys.
  return bucket == flags_.bucket || storage::HoldsTransactions(bucket);
}

std::optional<WallTime> RestoreTime::Moment() const {
  if (flags_.at) return WallTime(std::chrono::seconds(*flags_.at));
  return chosen_.id.empty() ? std::nullopt : std::optional(chosen_.created_at);
}

std::vector<std::string> RestoreTime::BucketsWithHistory() const {
  std::vector<std::string> buckets;
  for (const BucketHistory& each : history_.buckets) {
    if (!IsOrderedBucket(each.bucket)) buckets.push_back(each.bucket);
  }
  return buckets;
}

Result<std::unique_ptr<storage::Engine>> RestoreTime::OpenAtBackup(const std::string& path,
                                                                   const BackupManifest& backup) {
  auto engine = storage::RocksEngine::OpenToRead(path);
  if (!engine) return std::unexpected(engine.error());
  if (!backup.history) return std::unique_ptr<storage::Engine>(std::move(*engine));
  Progress progress("MiB of history read", RestoreShowsProgress(output_));
  return storage::Rewind(std::move(*engine), OptionsFor(backup.history->tick, &progress));
}

bool RestoreTime::LeavesOut(std::string_view bucket) const {
  if (!flags_.rewinds_some()) return false;
  if (!flags_.rewinds_all() && !IsOfBuiltInParent(bucket)) return true;
  const BucketHistory* const own = history_.Find(bucket);
  return own == nullptr || own->reach.value_or(UINT64_MAX) > tick_;
}

void RestoreTime::KeepOnlyRewound(SettingValues* settings) {
  std::set<std::string> tables_then;  // their buckets
  for (const auto& [name, table] : TablesIn(*settings)) {
    tables_then.insert(table.Bucket());
    if (LeavesOut(table.Bucket()))
      settings->erase(std::string(insight::kTableSettingPrefix) + name);
  }
  std::vector<std::string> labels;
  for (const BucketHistory& each : history_.buckets) {
    if (!flags_.rewinds_all() && !IsOfBuiltInParent(each.bucket)) continue;
    if (!LeavesOut(each.bucket)) {
      labels.push_back(each.Label());
    } else if (each.reach && (!IsOrderedBucket(each.bucket) || tables_then.contains(each.bucket))) {
      left_out_.push_back(each.Label());
      output_.Aside(
          fmt::format("WARNING: this leaves out {}, whose history begins later.", each.Label()));
    }
  }
  output_.Aside(fmt::format("That is only: {}.", fmt::join(labels, ", ")));
}

Result<std::vector<std::string>> RestoreTime::ChosenBuckets(const SettingValues& settings) const {
  std::vector<std::string> buckets;
  if (flags_.rewinds_some()) {
    for (const BucketHistory& each : history_.buckets) {
      if (!LeavesOut(each.bucket)) buckets.push_back(each.bucket);
    }
    if (buckets.empty()) return Refuse("", std::nullopt);
    return buckets;
  }
  if (flags_.table.empty()) buckets.push_back(flags_.bucket);
  if (flags_.copies_bucket()) return buckets;
  std::vector<std::string> names;
  for (const auto& [name, table] : TablesIn(settings)) {
    names.push_back(name);
    if (flags_.table.empty() ? table.parent == flags_.bucket : name == flags_.table) {
      buckets.push_back(table.Bucket());
    }
  }
  if (!buckets.empty()) return buckets;
  return Fail(Code::kConflict,
              fmt::format("nothing was restored: there was no {} at {}. Tables at that time: {}. "
                          "To see when tables were deleted: eddyctl backup list {}",
                          target().Label(), FormatUnixSecond(at_),
                          names.empty() ? "none" : Listed(names), flags_.location.Words()));
}

Result<RestoreTime::Past> RestoreTime::OpenPast(const std::string& directory,
                                                const BucketSettings& configured) {
  Progress progress("MiB of history read", RestoreShowsProgress(output_));
  RewoundNodes nodes(OptionsFor(tick_, &progress), MembersOfBackup(chosen_));
  for (const BackupNode& node : chosen_.nodes) {
    auto engine = storage::RocksEngine::OpenToRead(directory + "/" + node.name);
    const Status added = engine ? nodes.Add({.name = node.name, .engine = std::move(*engine)})
                                : Status(std::unexpected(engine.error()));
    progress.Hide();
    if (added) continue;
    const Error& error = added.error();
    if (error.code != Code::kCorruption && (engine || !flags_.despite_damage)) {
      return Fail(
          error.code,
          fmt::format("nothing was restored: cannot rewind {}: {}. Temporary files go to {} "
                      "(--work-dir)",
                      node.name, error.text, flags_.location.WorkDirectory()));
    }
    output_.Aside(fmt::format("BAD: {}: {}", node.name, error.text));
  }
  const auto buckets = ChosenBuckets(nodes.settings().values);
  if (!buckets) return std::unexpected(buckets.error());
  const BucketSettings properties =
      nodes.settings().version > 0 ? BucketSettings(BucketPropertiesIn(nodes.settings().values))
                                   : configured;
  Past past{.directories = {},
            .settings = nodes.settings(),
            .missing = nodes.Missing(*buckets, properties)};
  const uint64_t first = nodes.FirstCoveredTick(*buckets, properties).value_or(UINT64_MAX);
  if (first != tick_) {
    // Only nodes that have all the histories are read, so a single bucket may still be covered.
    const char* const hint = flags_.rewinds_all() ? " (try one --bucket or --table at a time)" : "";
    return Refuse(", because it lacks the history of " + Listed(past.missing) + hint,
                  first <= history_.tick ? std::optional(history_.EndOf(first)) : std::nullopt);
  }
  const uint64_t age = std::max(UnixSecondOf(WallTimeNow()), at_) - at_;
  output_.Aside(fmt::format("Restoring {} as it was at {} ({} ago), from backup {}.",
                            target().Label(), FormatUnixSecond(at_), FormatSeconds(age),
                            chosen_.id));
  if (flags_.rewinds_some()) KeepOnlyRewound(&past.settings.values);
  if (!past.missing.empty()) {
    output_.Note(fmt::format("The backup lacks the history of {}; the other replicas suffice.",
                             Listed(past.missing)));
  }
  past.directories = std::move(nodes).TakeReadable(*buckets);
  return past;
}

}  // namespace eddy::tools
