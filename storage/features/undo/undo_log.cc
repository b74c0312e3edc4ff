#include "storage/features/undo/undo_log.h"

#include <algorithm>

#include "base/ordered_bucket.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/voted/intent.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr size_t kUndoPageBytes = 256 * 1024;  // exceeded only by a single image
constexpr size_t kSavedRowsMax = 8192;
constexpr size_t kSavingBackupsMax = 64;
constexpr size_t kClockOffsetsMax = 1024;
constexpr uint64_t kExpiryStepTicks = 60;
constexpr uint64_t kUsagePeriodTicks = 3600;
// Limits how often the state is written only for its counts.
constexpr size_t kCountBytesPerTick = 1024;

}  // namespace

void UndoLog::Load(UndoState stored) {
  state_ = std::move(stored);
  last_page_tick_ = stored_tick_ = tick();
  urgent_floor_ = stored_floor_ = state_.floor;
  // In a new tick, no page number is taken yet.
  state_.clock = HistoryClock(tick() + 1, state_.clock.offsets());
  UpdateActive();
}

void UndoLog::MoveClock(WallTime now, uint64_t least) {
  now_ = now;
  const uint64_t before = tick();
  const uint64_t offset = state_.clock.offset_seconds();
  state_.clock.Advance(now, least);
  if (offset != state_.clock.offset_seconds() && HasHistory()) StateChanged();
  if (tick() == before) return;
  SealPage(before);
  pages_in_tick_ = 0;
}

void UndoLog::Follow(UndoPolicy policy) {
  const auto windows = state_.windows;
  policy.ApplyTo(&state_);
  if (state_.windows != windows) {
    DeleteCounts::NoteDeletedTables(&state_);
    StateChanged();
  }
  const auto has_left = [&](const auto& entry) {
    return policy.IsElsewhere(entry.first) && !policy_.IsElsewhere(entry.first);
  };
  // The removal of its rows is not saved, so these backups must begin again.
  if (std::ranges::any_of(policy.elsewhere, has_left)) backups_.clear();
  UpdateActive();
  policy_ = std::move(policy);
}

UndoImageFilter UndoLog::ImagesOfOtherRegions() const {
  // A bucket that returns needs its later pages.
  return [policy = policy_, last = tick()](uint64_t page_tick, const UndoImage& image) {
    if (page_tick > last || image.space == Space::kMeta) return false;
    if (image.Bucket() != kTransactionsBucket) return policy.IsElsewhere(image.Bucket());
    // From before their bucket had `regions`, these records name its keys.
    const std::vector<std::string> keys = CommittedKeysIn(image.before);
    const auto has_left = [&](const std::string& key) { return policy.IsElsewhere(BucketIn(key)); };
    return !keys.empty() && std::ranges::all_of(keys, has_left);
  };
}

void UndoLog::Expire(MonotonicTime now, bool doubts_time) {
  std::erase_if(backups_, [now](const auto& backup) { return backup.second.until <= now; });
  UpdateActive();
  if (state_is_due_ || (counts_changed_ && tick() >= counts_due_at_)) StateChanged();
  if (!active_) {
    DropAll();
    state_.clock.ForgetBefore(tick());
    return;
  }
  if (!HasHistory()) return;
  uint64_t floor = OldestSince().value_or(tick());
  if (!doubts_time) floor = std::max(floor, state_.clock.TickEndedBy(now_ - policy_.hours));
  if (const auto& offsets = state_.clock.offsets(); offsets.size() > kClockOffsetsMax) {
    floor = std::max(floor, offsets[offsets.size() - kClockOffsetsMax].tick);
  }
  for (const auto& [id, backup] : backups_) floor = std::min(floor, backup.since);
  if (floor >= state_.floor + kExpiryStepTicks) RaiseFloor(floor);
}

void UndoLog::Shorten() {
  const std::optional<uint64_t> oldest = OldestSince();
  if (!oldest || last_page_tick_ <= state_.floor) return;
  // By the clock, because ticks can jump.
  const WallTime begin = state_.clock.EndOf(*oldest);
  RaiseFloor(std::max(*oldest + 1, state_.clock.TickEndedBy(begin + (now_ - begin) / 4)));
  urgent_floor_ = state_.shortened_at = state_.floor;
}

void UndoLog::DropAll() {
  if (HasHistory()) RaiseFloor(tick());
  urgent_floor_ = state_.floor;
}

void UndoLog::RaiseFloor(uint64_t floor) {
  state_.RaiseFloor(std::min(floor, tick()));
  StateChanged();
}

void UndoLog::StateChanged() {
  state_is_due_ = has_writes_ = wants_commit_ = true;
  UpdateActive();
}

std::optional<uint64_t> UndoLog::OldestSince() const {
  std::optional<uint64_t> oldest;
  for (const auto& [bucket, window] : state_.windows) {
    if (window.mode == UndoWindow::Mode::kNone) continue;
    oldest = std::min(oldest.value_or(UINT64_MAX), std::max(window.since, state_.floor));
  }
  return oldest;
}

bool UndoLog::IsShortened() const {
  return state_.shortened_at != 0 && state_.shortened_at == OldestSince();
}

Status UndoLog::BeginBackup(const std::string& id, MonotonicTime now) {
  if (backups_.size() >= kSavingBackupsMax && !backups_.contains(id)) {
    return Fail(Code::kBusy, "too many backups have begun and not ended: try again in 15 minutes");
  }
  Backup& backup = backups_[id];
  if (backup.since == 0) backup.since = tick();
  backup.until = now + kBackupTimeMax;
  UpdateActive();
  return {};
}

bool UndoLog::CoversBackup(const std::string& id, uint64_t cut) const {
  const auto backup = backups_.find(id);
  return backup != backups_.end() && std::max(backup->second.since, state_.floor) <= cut;
}

void UndoLog::EndBackup(const std::string& id) {
  backups_.erase(id);
  UpdateActive();
}

bool UndoLog::Saves(std::string_view record_key) const {
  return active_ && SavesBucket(BucketIn(record_key));
}

bool UndoLog::SavesBucket(std::string_view bucket) const {
  if (IsStreamBucket(bucket)) return false;
  if (!backups_.empty() || HoldsTransactions(bucket)) {
    return !IsIndexBucket(bucket) && !policy_.IsElsewhere(bucket);
  }
  const UndoWindow window = state_.WindowOf(bucket);
  return window.has_property() || window.mode == UndoWindow::Mode::kDropped;
}

bool UndoLog::NoteChange(const UndoImage& image, std::string_view after) {
  // No restore reads the pages of the floor's own tick.
  const bool is_needed = tick() > state_.floor;
  if (image.space == Space::kMeta) {
    if (is_needed && MarkSaved(image.key)) Append(image);
    return true;
  }
  const std::string_view bucket = image.Bucket();
  if (!SavesBucket(bucket)) {
    EndWindowIfSwitchedOff(bucket);
    return false;
  }
  if (!is_needed) return true;
  if (image.space == Space::kData && deletes_.Note(image.key, image.before, after, now_, &state_)) {
    counts_changed_ = true;
  }
  if (!MarkSaved(image.key) && !image.replacement) return true;
  Append(image);
  CountBytes(bucket, image.key.size() + image.before.size());
  return true;
}

void UndoLog::EndWindowIfSwitchedOff(std::string_view bucket) {
  if (state_.WindowOf(bucket).mode != UndoWindow::Mode::kSwitchedOff) return;
  state_.windows[state_.windows.contains(bucket) ? std::string(bucket) : std::string()] =
      UndoWindow();
  state_.RemoveImpliedWindows();
  StateChanged();
}

bool UndoLog::MarkSaved(std::string_view key) {
  if (saved_.empty()) saved_.resize(kSavedRowsMax);
  const Digest digest = Hash128(key);
  SavedRow& slot = saved_[digest.low % kSavedRowsMax];
  if (slot.tick == tick() && slot.key == digest) return false;
  slot = {.key = digest, .tick = tick()};
  return true;
}

void UndoLog::Append(const UndoImage& image) {
  const size_t bytes = image.key.size() + image.replacement.value_or(image.before).size();
  if (page_.size() + bytes > kUndoPageBytes) SealPage(tick());
  if (page_.empty()) BeginUndoPage(now_, &page_);
  AppendUndoImage(image, &page_);
  // Without a stored state, all pages count as dropped.
  if (!HasHistory()) StateChanged();
  new_bytes_ += bytes;
  last_page_tick_ = tick();
  has_writes_ = true;
}

void UndoLog::CountBytes(std::string_view bucket, size_t bytes) {
  std::vector<UndoUsage::Period>& periods = state_.UsageOf(bucket).periods;
  if (periods.empty() || periods.back().last_tick < tick()) {
    periods.push_back({.last_tick = tick() + kUsagePeriodTicks});
    StateChanged();
  }
  periods.back().bytes += bytes;
  counts_changed_ = true;
}

void UndoLog::SealPage(uint64_t page_tick) {
  if (page_.empty()) return;
  std::string key = UndoPageKey(page_tick, pages_in_tick_++);
  SealRow(key, &page_);
  sealed_pages_.push_back(
      {.space = Space::kUndo, .key = std::move(key), .value = std::exchange(page_, std::string())});
}

void UndoLog::TakeWrites(WriteBatch* batch) {
  SealPage(tick());
  for (Write& page : sealed_pages_) batch->push_back(std::move(page));
  sealed_pages_.clear();
  if (stored_tick_ != tick()) batch->push_back(state_.TickRow());
  if (!state_is_due_) return;
  batch->push_back(state_.StateRow());
  counts_changed_ = false;
  counts_due_at_ = tick() + batch->back().value->size() / kCountBytesPerTick;
}

void UndoLog::Written(bool succeeded) {
  wants_commit_ = false;
  if (!succeeded) {
    saved_.clear();
    return;
  }
  state_is_due_ = has_writes_ = false;
  stored_tick_ = tick();
  stored_floor_ = state_.floor;
}

}  // namespace eddy::storage
