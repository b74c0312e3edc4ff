#include "server/runtime/tcp_loss.h"

#include <utility>

namespace eddy::server {

uint32_t TcpLoss::DrawLosses(Random* random, uint32_t per_mille) {
  uint32_t losses = 0;
  while (per_mille > 0 && losses < kLossesMax && random->Chance(per_mille, 1000)) ++losses;
  return losses;
}

Duration TcpLoss::DelayOf(MonotonicTime now, uint32_t losses) {
  constexpr Duration kFastRetransmit = std::chrono::milliseconds(2);
  const bool is_busy = now < std::exchange(busy_until_, now + kFastRetransmit);
  // What is written during a stall leaves together with the retransmission.
  if (now < stalled_until_) return stalled_until_ - now;
  if (losses == 0) return {};
  const uint32_t timeouts = is_busy ? losses - 1 : losses;
  const Duration stall = timeouts == 0 ? kFastRetransmit : kTimeoutMin * ((1U << timeouts) - 1);
  stalled_until_ = now + stall;
  return stall;
}

}  // namespace eddy::server
