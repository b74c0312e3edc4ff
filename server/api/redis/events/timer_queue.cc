#include "server/api/redis/events/timer_queue.h"

namespace eddy::server {

std::optional<TimerLedger::Expiry> TimerLedger::TakeDue(WallTime until) {
  constexpr size_t kEndsPassedAtOnceMax = 4096;
  for (size_t left = kEndsPassedAtOnceMax; left > 0; --left) {
    const std::optional<SpilledTimers::Rank> timer = timers_.PeekDue(until);
    const std::optional<SpilledTimers::Rank> end = ends_.PeekDue(until);
    if (!end || (timer && *timer < *end)) return timers_.TakeDue(until);
    if (timer && *timer == *end) timers_.TakeDue(until);
    ends_.TakeDue(until);
  }
  return std::nullopt;
}

void TimerLedger::Clear() {
  timers_.Clear();
  ends_.Clear();
}

void TimerQueue::Add(const Expiry& expiry, WallTime not_before) {
  early_.Add(expiry, not_before);
  while (early_.bytes() > early_bytes_max_) {
    const Expiry last = early_.Last();
    // The file would forget that it is postponed.
    if (early_.last_due() > last.at && early_.bytes() <= early_bytes_max_ / 2 * 3) return;
    early_.Remove(last);
    late_.Add(last);
  }
}

void TimerQueue::Remove(const Expiry& expiry) {
  early_.Remove(expiry);
  if (!late_.empty()) late_.NoteEnded(expiry);
}

std::optional<TimerQueue::Expiry> TimerQueue::TakeDue(WallTime now) {
  std::optional<Expiry> due = late_.TakeDue(now);
  if (!due) return early_.TakeDue(now);
  early_.Remove(*due);  // it may have been added twice
  return due;
}

std::optional<TimerQueue::Expiry> TimerQueue::TakeAny() {
  return early_.empty() ? late_.TakeDue(WallTime::max()) : early_.TakeDue(WallTime::max());
}

void TimerQueue::Clear() {
  early_ = ExpiryTimers();
  late_.Clear();
}

}  // namespace eddy::server
