#include "server/monitor/space_reclaimer.h"

#include <algorithm>

namespace eddy::server {

void SpaceReclaimer::Request() {
  parts_.release_expired();
  requested_ = true;
  if (phase_ != Phase::kHandingOver) phase_ = Phase::kExpiring;
  progress_ = {};
}

void SpaceReclaimer::RequestPurge(bool keeps_history) {
  const bool must_drop_history = purges_ && !keeps_history_ && !has_dropped_undo_;
  keeps_history_ = keeps_history && !must_drop_history;
  requested_ = purges_ = true;
  has_dropped_undo_ = false;
  leftover_mark_ = parts_.leftover_mark();
  phase_ = Phase::kHandingOver;
  progress_ = {};
}

void SpaceReclaimer::NoteHandover(uint64_t handed_over, uint64_t records) {
  constexpr uint64_t kRecordsPerHandover = 16;
  const bool has_ended = std::exchange(handed_over_, handed_over) == handed_over;
  const bool is_worth_it = (handed_over - compacted_handover_) * kRecordsPerHandover > records;
  if (!has_ended || !is_worth_it || phase_ != Phase::kIdle || parts_.compactor.Progress().running)
    return;
  compacted_handover_ = handed_over;
  parts_.compactor.Start();
}

void SpaceReclaimer::Tick(MonotonicTime now, bool refuses_writes) {
  ContinueRequest();
  if (refuses_writes) automatic_until_ = now + kContinueFor;
  // Automatic passes would keep a requested one from ending, and replace its result.
  if (now >= automatic_until_ || phase_ == Phase::kCompacting) return;
  CompactIfDue(now);
  if (parts_.releases_expired()) {
    expire_at_ = now + kExpirePause;
  } else if (now >= expire_at_) {
    parts_.release_expired();
    expire_at_ = now + kExpirePause;
  }
}

void SpaceReclaimer::ContinueRequest() {
  switch (phase_) {
    case Phase::kIdle:
      return;
    case Phase::kHandingOver:
      if (parts_.has_leftovers(leftover_mark_)) return;
      parts_.release_expired();
      phase_ = Phase::kExpiring;
      return;
    case Phase::kExpiring:
      // Nobody waits for the last tombstones to be written, so they get until the next tick.
      if (!parts_.releases_expired()) phase_ = Phase::kSettling;
      return;
    case Phase::kSettling:
      if (purges_ && parts_.drop_undo_pages) {
        if (!std::exchange(has_dropped_undo_, true)) parts_.drop_undo_pages(keeps_history_);
        if (parts_.drops_undo_pages()) return;
      }
      purges_ ? parts_.compactor.StartPurge() : parts_.compactor.Start();
      phase_ = Phase::kCompacting;
      return;
    case Phase::kCompacting:
      progress_ = parts_.compactor.Progress();
      if (progress_.running) return;
      phase_ = Phase::kIdle;
      purges_ = false;
      return;
  }
}

void SpaceReclaimer::CompactIfDue(MonotonicTime now) {
  const storage::CompactionProgress last = parts_.compactor.Progress();
  if (last.running) return;
  if (std::exchange(compacting_, false)) {
    compact_pause_ =
        last.bytes_freed > 0 ? kCompactPauseMin : std::min(2 * compact_pause_, kCompactPauseMax);
    compact_at_ = now + compact_pause_;
    if (last.error) compacted_revision_.reset();
  }
  const uint64_t revision = parts_.revision();
  if (now < compact_at_ || compacted_revision_ == revision) return;
  compacted_revision_ = revision;
  compacting_ = true;
  parts_.compactor.Start();
}

}  // namespace eddy::server
