#include "server/store/undo_keeper.h"

#include <memory>

namespace eddy::server {

namespace {

// Giving up a smaller history would not help a full disk.
constexpr uint64_t kUndoBytesWorthFreeing = uint64_t{1} << 20;
// How long pages wait for a compaction: to begin, and to end while writes are still accepted.
constexpr Duration kCompactionWaitMin = std::chrono::seconds(2);
constexpr Duration kCompactionWaitMax = std::chrono::minutes(1);
// On a quiet node, one file can hold the pages of weeks.
constexpr Duration kExactRemovalEvery = std::chrono::hours(1);

}  // namespace

bool UndoKeeper::FreesUsefulSpace(uint64_t history_bytes, const Situation& situation) {
  const uint64_t freed = history_bytes * situation.cores;
  if (situation.holds_checkpoint || freed < situation.missing_bytes) return false;
  const bool is_short = situation.missing_bytes > 0;
  if (situation.refuses_writes && is_short) return true;
  // Less would only put off a refusal for a moment, or not satisfy an engine that has run out.
  return (situation.refuses_writes || is_short) && freed >= situation.disk_bytes / 100;
}

void UndoKeeper::Tick(MonotonicTime now, const Situation& situation) {
  log_.Expire(now, situation.doubts_time);
  if (!situation.lacks_space || engine_.UndoBytes() < kUndoBytesWorthFreeing) {
    short_since_.reset();
  } else {
    if (!short_since_) short_since_ = now;
    const Duration wait =
        situation.compacts && !situation.refuses_writes ? kCompactionWaitMax : kCompactionWaitMin;
    if (now - *short_since_ >= wait && removed_ == log_.state().floor &&
        FreesUsefulSpace(engine_.UndoBytes(), situation)) {
      log_.Shorten();
    }
  }
  RemoveFiles(now);
  EraseImages();
}

void UndoKeeper::Purge(bool keeps_history) {
  if (keeps_history && log_.OldestSince()) {
    ++erasures_wanted_;
  } else {
    log_.DropAll();
  }
}

void UndoKeeper::EraseImages() {
  if (is_busy_ || erasures_done_ == erasures_wanted_) return;
  const auto succeeded = std::make_shared<bool>(false);
  if (!thread_) thread_.emplace(loop_, &engine_);
  is_busy_ = thread_->Begin(
      [succeeded, erases = log_.ImagesOfOtherRegions()](storage::Engine* engine) {
        *succeeded = engine->EraseUndoImages(erases).has_value();
      },
      [this, succeeded, wanted = erasures_wanted_] {
        is_busy_ = false;
        if (*succeeded) erasures_done_ = wanted;
      });
}

void UndoKeeper::RemoveFiles(MonotonicTime now) {
  const uint64_t floor = log_.stored_floor();
  const bool exactly = is_removing() || now >= exactly_at_;
  if (is_busy_ || floor <= (exactly ? removed_exactly_ : removed_)) return;
  const auto succeeded = std::make_shared<bool>(false);
  if (!thread_) thread_.emplace(loop_, &engine_);
  is_busy_ = thread_->Begin(
      [succeeded, floor, exactly](storage::Engine* engine) {
        *succeeded = engine->DropUndoPages(floor, exactly).has_value();
      },
      [this, succeeded, floor, exactly, now] {
        is_busy_ = false;
        // A full disk can prevent the rewrite of a file, but the whole files before it are gone.
        removed_ = floor;
        if (!*succeeded || !exactly) return;
        removed_exactly_ = floor;
        exactly_at_ = now + kExactRemovalEvery;
      });
}

}  // namespace eddy::server
