// Lets `expired` events outlive the node that has their timers
// (server/api/redis/events/key_watch.h). A second node keeps a copy of each timer, and uses it
// unless it hears in time that the key was checked.
// Loop thread only.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "server/api/redis/events/timer_notice.h"
#include "server/api/redis/events/timer_queue.h"

namespace eddy::server {

class TimerCopies {
 public:
  using Expiry = ExpiryTimers::Expiry;

  static constexpr std::chrono::seconds kUsedAfter{3};

  explicit TimerCopies(const TimerSpace& space) : copies_(space) {}

  void NoteSet(const Expiry& expiry) { notice_.NoteSet(expiry); }
  void NoteEnded(const Expiry& expiry) { notice_.NoteEnded(expiry); }
  // For all members. Empty: nothing was noted.
  std::string TakeNotice() { return notice_.Take(); }

  void Receive(std::string_view notice, bool keeps_copies,
               const std::function<void(const Expiry&)>& on_ended) {
    TimerNotice::Read(notice, [&](const Expiry& expiry, bool is_set) {
      if (!is_set) {
        copies_.Remove(expiry);
        on_ended(expiry);
      } else if (keeps_copies) {
        copies_.Add(expiry);
      }
    });
  }
  std::optional<Expiry> TakeDue(WallTime now) { return copies_.TakeDue(now - kUsedAfter); }
  bool empty() const { return copies_.empty(); }
  TimerUsage usage() const { return copies_.usage(); }

 private:
  TimerNotice notice_;
  TimerQueue copies_;
};

}  // namespace eddy::server
