// Tells a second running copy of a node from a restart, by the start times in their hellos. A new
// process always replaces the connection, because the old one may have died unnoticed. If the
// earlier process then connects again, both are alive, and the later one is the copy. So all peers
// choose the same one. Pure; one object for each peer.
#pragma once

#include <cstdint>
#include <string_view>

namespace eddy::server {

// The copy recognises this text, and then keeps out of the cluster until it is restarted.
inline constexpr std::string_view kSecondCopyRefusal =
    "a second copy of a running node: stop it, or give it an empty data directory and a name of "
    "its own";
// In place of the start time of a process that knows that it is a copy.
inline constexpr uint64_t kStartOfSecondCopy = UINT64_MAX;

class SecondCopyDetector {
 public:
  bool IsCopy(uint64_t started_ms) const {
    return started_ms == kStartOfSecondCopy || (started_ms != 0 && started_ms == copy_);
  }
  // Whether it is another process than the connected one.
  bool IsOther(uint64_t started_ms) const {
    return started_ms != 0 && connected_ != 0 && started_ms != connected_;
  }

  // Its connection replaces any other.
  void NoteConnected(uint64_t started_ms) {
    if (IsOther(started_ms) && started_ms < connected_) copy_ = connected_;
    connected_ = started_ms;
  }
  // The earlier process may have ended, and its hello may just have been late.
  void NoteClosed() { connected_ = copy_ = 0; }

 private:
  uint64_t connected_ = 0;
  uint64_t copy_ = 0;
};

}  // namespace eddy::server
