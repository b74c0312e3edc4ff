// Tells a backlog of commands that a cluster is working off from one that is stuck. With admission,
// writes of large keys run one at a time, so the time that a backlog needs depends on its size and
// no fixed deadline fits. Only a new minimum counts as progress, so every run still ends. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "tests/simulator/clock.h"

namespace eddy::sim {

class BacklogChecker {
 public:
  // Far less than a request may wait, so that timeouts alone do not pass for progress.
  static constexpr Duration kStandstillMax = std::chrono::seconds(5);

  // Call regularly once the clients have stopped, with the number of unanswered commands.
  void Observe(VirtualTime now, size_t unanswered) {
    if (least_ && unanswered < *least_) shrank_at_ = now;
    if (!least_ || unanswered < *least_) least_ = unanswered;
  }

  bool IsShrinking(VirtualTime now) const {
    return shrank_at_ && now - *shrank_at_ <= kStandstillMax;
  }

 private:
  std::optional<size_t> least_;
  std::optional<VirtualTime> shrank_at_;
};

}  // namespace eddy::sim
