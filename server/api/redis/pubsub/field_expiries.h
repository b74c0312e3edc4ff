// Finds out when fields of hashes have expired, for the event `hexpired`. The next write of a hash
// may drop an expired field without a trace, so the fields of a command are read twice: shortly
// before their time, to see that it still applies, and shortly after, to see that they are gone.
// Loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "node/features/log/messages/key_events.h"
#include "server/api/front.h"
#include "server/api/redis/events/timer_queue.h"

namespace eddy::server {

class FieldExpiries {
 public:
  using Key = node::KeyEvents::Key;
  using OnExpired = std::function<void(Key key, WallTime at)>;

  // In place of a key, it has the key and these fields, packed.
  static ExpiryTimers::Expiry TimerOf(Key key, std::span<const std::string_view> fields,
                                      WallTime at);

  // This must outlive the requests that it gives to `front`.
  FieldExpiries(Front* front, const TimerSpace& space, OnExpired on_expired)
      : front_(*front),
        on_expired_(std::move(on_expired)),
        announced_(space.Part(2)),
        confirmed_(space.Part(2)) {}

  // Submits nothing.
  void Add(const ExpiryTimers::Expiry& timer);
  void Tick(WallTime now);
  // Roughly up to which time the timers have been read, apart from reads that have failed.
  WallTime reviewed_until() const { return reviewed_until_; }

  // For a restart: removes a timer.
  std::optional<ExpiryTimers::Expiry> TakeAny() {
    return confirmed_.empty() ? announced_.TakeAny() : confirmed_.TakeAny();
  }
  TimerUsage usage() const { return announced_.usage() + confirmed_.usage(); }

 private:
  void Read(const ExpiryTimers::Expiry& expiry);
  void Review(const ExpiryTimers::Expiry& expiry, std::string_view reply);

  Front& front_;
  const OnExpired on_expired_;
  TimerQueue announced_;
  TimerQueue confirmed_;
  size_t reads_ = 0;  // in flight
  WallTime reviewed_until_;
};

}  // namespace eddy::server
