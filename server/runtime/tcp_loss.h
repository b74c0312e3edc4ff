// What packet loss does to one direction of a TCP connection, for fault rules and the simulator.
// No message is lost. On a busy connection later packets reveal a loss at once. Otherwise, and if
// the retransmission is lost too, everything waits for a timeout that doubles each time. Pure.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/random.h"
#include "base/time.h"

namespace eddy::server {

class TcpLoss {
 public:
  static constexpr Duration kTimeoutMin = std::chrono::milliseconds(200);  // as in Linux
  static constexpr uint32_t kLossesMax = 5;

  // How often in a row one packet is lost. Draws no number if `per_mille` is 0.
  static uint32_t DrawLosses(Random* random, uint32_t per_mille);

  // How long a message waits that is sent now. Call it for every message.
  Duration DelayOf(MonotonicTime now, uint32_t losses);

 private:
  MonotonicTime busy_until_;
  MonotonicTime stalled_until_;
};

}  // namespace eddy::server
