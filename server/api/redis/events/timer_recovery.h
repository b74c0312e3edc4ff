// Rebuilds the timers for `expired` events (server/api/redis/events/key_watch.h) from the stored
// keys, after this node has lost its own. It cannot tell which keys were its own, so it takes a
// timer for each, and uses it only if no other node reports in time that the key was checked.
// Databases with a replicated log need none. Timers and reports spill to files. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/api/front.h"
#include "server/api/redis/events/expiry_timers.h"
#include "server/api/redis/events/timer_queue.h"
#include "server/insight/keys/key_walk.h"

namespace eddy::server {

class TimerRecovery {
 public:
  using Expiry = ExpiryTimers::Expiry;
  using HasLog = std::function<bool(std::string_view bucket)>;

  // Borrows the front.
  TimerRecovery(Front* front, const TimerSpace& space, HasLog has_log)
      : front_(*front),
        has_log_(std::move(has_log)),
        timely_(space.Part(2)),
        overdue_(space.Part(2)) {}

  // At most once.
  void Begin();
  // Sends one round of requests, unless the last one is under way or has only just ended.
  void Tick(NodeId self);
  // Some node has checked the key.
  void NoteEnded(const Expiry& expiry);
  // To be called in every tick, because a long gap counts as a stall of the node.
  std::optional<Expiry> TakeDue(WallTime now);
  // Whether a stop would lose nothing.
  bool is_done() const { return !is_reading() && timely_.empty() && overdue_.empty(); }
  TimerUsage usage() const { return timely_.usage() + overdue_.usage(); }

 private:
  struct Unread {
    ExpiryTimers::Place place;
    bool is_absent = false;  // so it may have expired since the recovery began
    int failures = 0;
  };

  bool is_reading() const {
    return !buckets_.empty() || !unread_.empty() || !failed_.empty() || awaited_ > 0;
  }
  void Walk();
  void ListPages();
  void Read(Unread unread);
  void TakeTime(Unread unread, int64_t unix_ms);
  void NoteReply(const wire::ClientReply& reply);

  Front& front_;
  const HasLog has_log_;

  std::vector<std::string> buckets_;  // that are left; the last one is being walked
  std::optional<insight::KeyWalk> walk_;
  std::vector<wire::ClientReply> pages_;
  std::vector<Unread> unread_;
  std::vector<Unread> failed_;  // are read again after the walk, or when there are too many
  size_t awaited_ = 0;
  MonotonicTime next_round_at_;

  WallTime::duration delay_{};
  // Since then this node reaches the others, and so knows which events they have published.
  WallTime connected_at_ = WallTime::max();
  TimerLedger timely_;
  // Those that were due already when they were found. The walk may still find one for any end that
  // was reported since it began, so they wait until it is over.
  TimerLedger overdue_;
  MonotonicTime overdue_used_from_ = MonotonicTime::max();
  MonotonicTime asked_at_;
  MonotonicTime resumes_at_;  // after a stall
};

}  // namespace eddy::server
