#include "server/timer_recovery.h"

#include <algorithm>
#include <chrono>

#include "base/words.h"
#include "model/types/reply.h"
#include "node/bucket.h"
#include "server/timer_copies.h"

namespace eddy::server {

namespace {

constexpr Duration kTimerRecoveryPause = std::chrono::milliseconds(50);
constexpr Duration kTimerRecoveryRetryPause = std::chrono::seconds(1);
constexpr std::chrono::seconds kRecoveredTimerLead{5};
constexpr size_t kRecoveredTimersPerTickMax = 4096;

// After the copy of a timer, and after the earlier members, which may have recovered it too.
WallTime::duration DelayOfRecoveredTimers(const ring::Layout& layout, NodeId self) {
  WallTime::duration delay = TimerCopies::kUsedAfter;
  for (const ring::Member& member : layout.members()) {
    delay += std::chrono::seconds(1);
    if (member.id == self) break;
  }
  return delay;
}

}  // namespace

void TimerRecovery::Begin() {
  for (uint32_t database = 0; database <= node::BucketTable::kStandaloneDatabase; ++database) {
    buckets_.insert(buckets_.begin(), node::BucketTable::RedisBucket(database));
  }
}

void TimerRecovery::LoadNearTimers() {
  const WallTime now = front_.now().wall;
  for (size_t left = kRecoveredTimersPerTickMax; left > 0 && timers_.has_room(); --left) {
    const std::optional<Expiry> next = waiting_.TakeDue(now + kRecoveredTimerLead);
    if (!next) return;
    Keep(*next, now);
  }
}

void TimerRecovery::Tick(NodeId self) {
  LoadNearTimers();
  if (buckets_.empty() || awaited_ > 0 || front_.now().monotonic < next_round_at_) return;
  if (front_.layout().Find(self) == nullptr) return;
  delay_ = DelayOfRecoveredTimers(front_.layout(), self);
  if (has_log_(buckets_.back()) || (walk_ && walk_->done() && unread_.empty())) {
    buckets_.pop_back();
    walk_.reset();
    unread_.clear();
    if (buckets_.empty()) ended_ = ExpiryTimers();
    return;
  }
  if (unread_.empty()) return ListPages();
  for (size_t left = std::min(unread_.size(), insight::KeyWalk::kReadsMax); left > 0; --left) {
    Unread next = std::move(unread_.back());
    unread_.pop_back();
    Read(std::move(next));
  }
}

void TimerRecovery::NoteEnded(const Expiry& expiry) {
  timers_.Remove(expiry);
  if (!buckets_.empty()) ended_.Add(expiry);
}

void TimerRecovery::ListPages() {
  if (!walk_) {
    walk_.emplace(insight::KeyWalk::Options{.bucket = buckets_.back()},
                  insight::KeyWalk::Partitions{.bits = front_.layout().partition_bits()});
  }
  std::vector<wire::ClientRequest> requests = walk_->Next();
  awaited_ = requests.size();
  pages_.resize(requests.size());
  for (size_t i = 0; i < requests.size(); ++i) {
    front_.Submit(std::move(requests[i]), [this, i](wire::ClientReply&& reply) {
      NoteReply(reply);
      pages_[i] = std::move(reply);
      if (awaited_ > 0) return;
      walk_->Take(std::exchange(pages_, {}));
      for (insight::KeyWalk::Found& found : walk_->TakeFound()) {
        unread_.push_back({.key = std::move(found.key.key)});
      }
    });
  }
}

void TimerRecovery::Read(Unread unread) {
  const std::string_view command = unread.is_absent ? "EDDY.EXPIRED" : "PEXPIRETIME";
  wire::ClientRequest request{.bucket = buckets_.back(),
                              .key = unread.key,
                              .action = wire::GetAction{.words = PackWords({&command, 1})}};
  request.is_background = true;
  ++awaited_;
  front_.Submit(std::move(request),
                [this, asked = std::move(unread)](const wire::ClientReply& reply) mutable {
                  NoteReply(reply);
                  if (reply.error) return unread_.push_back(std::move(asked));
                  const auto value = types::ReplyReader(reply.result).Next();
                  if (value) TakeTime(std::move(asked), value->number);
                });
}

void TimerRecovery::TakeTime(Unread unread, int64_t unix_ms) {
  constexpr int64_t kAbsentKey = -2;
  if (unix_ms == kAbsentKey) {
    return unread_.push_back({.key = std::move(unread.key), .is_absent = true});
  }
  const Expiry expiry{{buckets_.back(), std::move(unread.key)},
                      WallTime(std::chrono::milliseconds(unix_ms))};
  if (expiry.at < connected_at_ || expiry.at > WallTime::max() - delay_) return;
  if (!ended_.Contains(expiry)) Keep(expiry, front_.now().wall);
}

void TimerRecovery::Keep(const Expiry& expiry, WallTime now) {
  const bool is_near = expiry.at <= now + kRecoveredTimerLead;
  if (!is_near || !timers_.Add(expiry, std::max(expiry.at, now) + delay_)) waiting_.Add(expiry);
}

void TimerRecovery::NoteReply(const wire::ClientReply& reply) {
  --awaited_;
  const Now now = front_.now();
  if (!reply.error) connected_at_ = std::min(connected_at_, now.wall);
  const Duration pause = reply.error ? kTimerRecoveryRetryPause : kTimerRecoveryPause;
  next_round_at_ = std::max<MonotonicTime>(next_round_at_, now.monotonic + pause);
}

}  // namespace eddy::server
