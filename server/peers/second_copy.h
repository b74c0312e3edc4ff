// Tells a second running copy of a node from a restart, by the start times in their hellos. If both
// processes are alive, the later one is the copy, so all peers choose the same one.
//
// A later process at another address waits, and is a copy if the connected one goes on sending.
// Otherwise it replaces the connection, which may have died unnoticed, and is a copy if the earlier
// process connects again. Pure; one object for each peer.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/time.h"

namespace eddy::server {

// The copy recognises this text, and then keeps out of the cluster until it is restarted.
inline constexpr std::string_view kSecondCopyRefusal =
    "a second copy of a running node: stop it, or give it an empty data directory and a name of "
    "its own";
// In place of the start time of a process that knows that it is a copy.
inline constexpr uint64_t kStartOfSecondCopy = UINT64_MAX;

class SecondCopyDetector {
 public:
  // Bytes that arrive sooner may be the last ones of a process that has ended.
  static constexpr Duration kAliveAfter = std::chrono::milliseconds(500);
  // Even an idle member sends a leader notice every second.
  static constexpr Duration kWaitMax = std::chrono::seconds(2);

  bool IsCopy(uint64_t started_ms) const {
    return started_ms == kStartOfSecondCopy || (started_ms != 0 && started_ms == copy_);
  }
  // Whether it is another process than the connected one.
  bool IsOther(uint64_t started_ms) const {
    return started_ms != 0 && connected_ != 0 && started_ms != connected_;
  }

  // For a hello from another address than the connected one. True: it has to call again.
  bool Defer(MonotonicTime now, uint64_t started_ms) {
    if (!IsOther(started_ms) || started_ms < connected_) return false;
    if (std::exchange(deferred_, started_ms) != started_ms) deferred_at_ = now;
    return now < deferred_at_ + kWaitMax;
  }
  bool has_deferred() const { return deferred_ != 0; }
  // The connected process has sent something.
  void NoteHeard(MonotonicTime now) {
    if (has_deferred() && now >= deferred_at_ + kAliveAfter) copy_ = std::exchange(deferred_, 0U);
  }

  // Its connection replaces any other.
  void NoteConnected(uint64_t started_ms) {
    if (IsOther(started_ms) && started_ms < connected_) copy_ = connected_;
    connected_ = started_ms;
    deferred_ = 0;
  }
  // The earlier process may have ended, and its hello may just have been late.
  void NoteClosed() { connected_ = copy_ = deferred_ = 0; }

 private:
  uint64_t connected_ = 0;
  uint64_t copy_ = 0;
  uint64_t deferred_ = 0;
  MonotonicTime deferred_at_;
};

}  // namespace eddy::server
