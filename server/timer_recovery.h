// Rebuilds the timers for `expired` events (server/key_watch.h) from the stored keys, after this
// node has lost its own. It cannot tell which keys were its own, so it takes a timer for each, and
// uses it only if no other node reports in time that the key was checked. Databases with a
// replicated log need none. Loop thread only.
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
#include "server/expiry_timers.h"
#include "server/front.h"
#include "server/insight/key_walk.h"
#include "server/spilled_timers.h"

namespace eddy::server {

class TimerRecovery {
 public:
  using Expiry = ExpiryTimers::Expiry;
  using HasLog = std::function<bool(std::string_view bucket)>;

  // Borrows the front.
  TimerRecovery(Front* front, HasLog has_log) : front_(*front), has_log_(std::move(has_log)) {}

  void set_directory(std::string directory) { waiting_.set_directory(std::move(directory)); }
  // At most once.
  void Begin();
  // Sends one round of requests, unless the last one is under way or has only just ended.
  void Tick(NodeId self);
  // Some node has checked the key.
  void NoteEnded(const Expiry& expiry);
  std::optional<Expiry> TakeDue(WallTime now) { return timers_.TakeDue(now); }
  // Whether a stop would lose nothing.
  bool is_done() const { return buckets_.empty() && timers_.empty() && waiting_.empty(); }

 private:
  struct Unread {
    std::string key;
    bool is_absent = false;  // so it may have expired since the recovery began
  };

  void ListPages();
  void Read(Unread unread);
  void TakeTime(Unread unread, int64_t unix_ms);
  void Keep(const Expiry& expiry, WallTime now);
  void LoadNearTimers();
  void NoteReply(const wire::ClientReply& reply);

  Front& front_;
  const HasLog has_log_;

  std::vector<std::string> buckets_;  // that are left; the last one is being walked
  std::optional<insight::KeyWalk> walk_;
  std::vector<wire::ClientReply> pages_;
  std::vector<Unread> unread_;
  size_t awaited_ = 0;
  MonotonicTime next_round_at_;

  WallTime::duration delay_{};
  // Since then this node reaches the others, and so knows which events they have published.
  WallTime connected_at_ = WallTime::max();
  ExpiryTimers ended_;  // during the walk
  SpilledTimers waiting_;
  ExpiryTimers timers_;  // from shortly before their expiry, so that NoteEnded can remove them
};

}  // namespace eddy::server
