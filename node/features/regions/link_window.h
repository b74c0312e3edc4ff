// How many bytes of records may be on their way to one region. Too few leave a long link idle, and
// too many form a queue in which votes and forwarded commands wait.
//
// The window shrinks when a reply is later than the quickest one by more than kQueueingMax, but
// not below what the link holds at the rate at which the replies arrive. Until its first shrinking
// it jumps to that size, because doubling would take many long round trips. Pure.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace eddy::node {

class LinkWindow {
 public:
  static constexpr Duration kQueueingMax = std::chrono::milliseconds(80);

  explicit LinkWindow(size_t bytes_max);

  size_t bytes() const { return bytes_; }
  // A window holds several parcels, whose replies show the rate.
  size_t parcel_bytes() const;

  // Only a window that holds the sender back grows.
  void NoteFull(bool is_full) { is_full_ = is_full; }
  // A parcel of that size has been stored. `bytes_in_flight` includes it.
  void Answered(MonotonicTime now, MonotonicTime sent_at, size_t bytes, size_t bytes_in_flight);
  // The link may take another route from now on.
  void Forget();

 private:
  size_t BytesAtRateOfReplies(MonotonicTime now, size_t bytes);

  const size_t bytes_max_;
  size_t bytes_;
  size_t doubles_below_ = SIZE_MAX;  // up to there the window doubles with each round trip
  bool is_full_ = false;
  MonotonicTime shrunk_at_;
  // The quickest reply of this period and of the one before.
  std::array<Duration, 2> quickest_{Duration::max(), Duration::max()};
  MonotonicTime period_ends_at_;
  // Replies that follow each other closely: when the first came, and the bytes of the others.
  MonotonicTime burst_began_at_;
  size_t burst_bytes_ = 0;
  size_t at_best_rate_ = 0;  // what the link holds at the rate of the best recent burst
  MonotonicTime best_rate_until_;
};

}  // namespace eddy::node
