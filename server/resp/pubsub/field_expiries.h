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
#include "node/log/key_events.h"
#include "server/front.h"
#include "server/timer_queue.h"

namespace eddy::server {

class FieldExpiries {
 public:
  using Key = node::KeyEvents::Key;

  // This must outlive the requests that it gives to `front`.
  FieldExpiries(Front* front, const TimerSpace& space, std::function<void(Key key)> on_expired)
      : front_(*front),
        on_expired_(std::move(on_expired)),
        announced_(space.Part(2)),
        confirmed_(space.Part(2)) {}

  // `words`: of a command that has given this expiry to some of its FIELDS. Submits nothing.
  void Add(Key key, std::span<const std::string_view> words, WallTime at);
  void Tick(WallTime now);

  // For a restart: removes a timer, whose place only Restore understands.
  std::optional<ExpiryTimers::Expiry> TakeAny() {
    return confirmed_.empty() ? announced_.TakeAny() : confirmed_.TakeAny();
  }
  void Restore(const ExpiryTimers::Expiry& expiry) { announced_.Add(expiry); }
  TimerUsage usage() const { return announced_.usage() + confirmed_.usage(); }

 private:
  void Read(const ExpiryTimers::Expiry& expiry);
  void Review(const ExpiryTimers::Expiry& expiry, std::string_view reply);

  Front& front_;
  const std::function<void(Key key)> on_expired_;
  // In place of a key, these have the key and its fields, packed.
  TimerQueue announced_;
  TimerQueue confirmed_;
  size_t reads_ = 0;  // in flight
};

}  // namespace eddy::server
