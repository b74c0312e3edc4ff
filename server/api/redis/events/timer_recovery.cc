#include "server/api/redis/events/timer_recovery.h"

#include <algorithm>
#include <chrono>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/routing/bucket.h"
#include "server/api/redis/events/timer_copies.h"

namespace eddy::server {

namespace {

constexpr Duration kTimerRecoveryPause = std::chrono::milliseconds(50);
constexpr Duration kTimerRecoveryRetryPause = std::chrono::seconds(1);
constexpr size_t kFailedTimerReadsMax = 1024;
constexpr int kTimerReadTriesMax = 600;  // which take at least ten minutes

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

void TimerRecovery::Tick(NodeId self) {
  if (!is_reading() || awaited_ > 0 || front_.now().monotonic < next_round_at_) return;
  if (front_.layout().Find(self) == nullptr) return;
  delay_ = DelayOfRecoveredTimers(front_.layout(), self);
  if (unread_.empty()) {
    if (!buckets_.empty() && failed_.size() < kFailedTimerReadsMax) return Walk();
    unread_.swap(failed_);
  }
  for (size_t left = std::min(unread_.size(), insight::KeyWalk::kReadsMax); left > 0; --left) {
    Unread next = std::move(unread_.back());
    unread_.pop_back();
    Read(std::move(next));
  }
}

void TimerRecovery::NoteEnded(const Expiry& expiry) {
  if (is_reading() || !timely_.empty()) timely_.NoteEnded(expiry);
  if (is_reading() || !overdue_.empty()) overdue_.NoteEnded(expiry);
}

std::optional<TimerRecovery::Expiry> TimerRecovery::TakeDue(WallTime now) {
  const MonotonicTime moment = front_.now().monotonic;
  // The reports that were sent during a stall have yet to be received.
  if (moment - std::exchange(asked_at_, moment) > TimerCopies::kUsedAfter) {
    resumes_at_ = moment + delay_;
  }
  if (moment < resumes_at_) return std::nullopt;
  std::optional<Expiry> due = timely_.TakeDue(now - delay_);
  if (!due && moment >= overdue_used_from_) due = overdue_.TakeDue(now - delay_);
  return due;
}

void TimerRecovery::Walk() {
  if (!has_log_(buckets_.back()) && !(walk_ && walk_->done())) return ListPages();
  buckets_.pop_back();
  walk_.reset();
  if (buckets_.empty()) overdue_used_from_ = front_.now().monotonic + delay_;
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
        unread_.push_back({.place = {buckets_.back(), std::move(found.key.key)}});
      }
    });
  }
}

void TimerRecovery::Read(Unread unread) {
  const std::string_view command = unread.is_absent ? "EDDY.EXPIRED" : "PEXPIRETIME";
  wire::ClientRequest request{.bucket = unread.place.first,
                              .key = unread.place.second,
                              .action = wire::GetAction{.words = PackWords({&command, 1})}};
  request.is_background = true;
  ++awaited_;
  front_.Submit(std::move(request),
                [this, asked = std::move(unread)](const wire::ClientReply& reply) mutable {
                  NoteReply(reply);
                  if (reply.error) {
                    if (++asked.failures < kTimerReadTriesMax) failed_.push_back(std::move(asked));
                    return;
                  }
                  const auto value = types::ReplyReader(reply.result).Next();
                  if (value) TakeTime(std::move(asked), value->number);
                });
}

void TimerRecovery::TakeTime(Unread unread, int64_t unix_ms) {
  constexpr int64_t kAbsentKey = -2;
  if (unix_ms == kAbsentKey) {
    return unread_.push_back({.place = std::move(unread.place), .is_absent = true});
  }
  const Expiry expiry{std::move(unread.place), WallTime(std::chrono::milliseconds(unix_ms))};
  if (expiry.at < connected_at_ || expiry.at > WallTime::max() - delay_) return;
  TimerLedger& ledger = expiry.at > front_.now().wall - delay_ ? timely_ : overdue_;
  ledger.Add(expiry);
}

void TimerRecovery::NoteReply(const wire::ClientReply& reply) {
  --awaited_;
  const Now now = front_.now();
  if (!reply.error) connected_at_ = std::min(connected_at_, now.wall);
  const Duration pause = reply.error ? kTimerRecoveryRetryPause : kTimerRecoveryPause;
  next_round_at_ = std::max<MonotonicTime>(next_round_at_, now.monotonic + pause);
}

}  // namespace eddy::server
