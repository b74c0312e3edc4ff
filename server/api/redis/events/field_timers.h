// The timers for `hexpired` events, which outlive their node. An expired field leaves no trace, so
// a second node watches the same fields. It publishes the event unless the first one reports in
// time that it has done so. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "server/api/redis/events/timer_notice.h"
#include "server/api/redis/events/timer_queue.h"
#include "server/api/redis/pubsub/field_expiries.h"

namespace eddy::server {

class FieldTimers {
 public:
  using Expiry = ExpiryTimers::Expiry;
  using Key = FieldExpiries::Key;

  // This must outlive the requests that it gives to `front`.
  FieldTimers(Front* front, const TimerSpace& space, std::function<void(Key key)> publish);

  // Takes a result of FieldExpiries::TimerOf.
  void Add(const Expiry& timer);
  void Tick(WallTime now);

  // The second node receives what the first one takes.
  std::string TakeNotice() { return notice_.Take(); }
  void Receive(std::string_view notice);

  // For a restart: removes one of this node's own timers.
  std::optional<Expiry> TakeAny() { return own_.TakeAny(); }
  TimerUsage usage() const { return own_.usage() + copies_.usage() + unreported_.usage(); }

 private:
  const std::function<void(Key key)> publish_;
  FieldExpiries own_;
  FieldExpiries copies_;
  TimerLedger unreported_;  // the events of `copies_`
  TimerNotice notice_;
};

}  // namespace eddy::server
