#include "node/health/stall_window.h"

#include <algorithm>
#include <numeric>

namespace eddy::node {

void StallWindow::Expire(MonotonicTime now) {
  std::erase_if(stalls_, [&](const Stall& stall) { return stall.ended_at + kLength <= now; });
}

void StallWindow::ForgetSince(MonotonicTime since) {
  std::erase_if(stalls_, [&](const Stall& stall) { return stall.ended_at >= since; });
}

Duration StallWindow::Total() const {
  Duration total{};
  for (const Stall& stall : stalls_) total += stall.length;
  return std::min(total, kLength);
}

Duration StallWindow::Recurring(MonotonicTime now) const {
  constexpr size_t kLeftOut = 2;
  constexpr Duration kRecursFor = std::chrono::seconds(5);
  constexpr Duration kOverAfter = std::chrono::seconds(3);
  if (stalls_.size() <= kLeftOut) return {};
  const MonotonicTime first = stalls_.front().ended_at - stalls_.front().length;
  const MonotonicTime last = stalls_.back().ended_at;
  if (last - first < kRecursFor || now - last >= kOverAfter) return {};
  std::vector<Duration> lengths(stalls_.size());
  std::ranges::transform(stalls_, lengths.begin(), &Stall::length);
  std::ranges::sort(lengths);
  return std::accumulate(lengths.begin(), lengths.end() - kLeftOut, Duration{});
}

}  // namespace eddy::node
