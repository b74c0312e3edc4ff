// Holds the requests of one process to the times under "Overload" in docs/reference/limits.md. It
// repeats their figures on purpose, so that a change of node/time_limit.h alone fails.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "node/time_limit.h"
#include "wire/peer_message.h"

namespace eddy::sim {

class WaitChecker {
 public:
  // Deadlines stand still once a sync has taken so long, and for so long after the last sign of it.
  static constexpr Duration kSyncLagsAfter = std::chrono::milliseconds(250);
  static constexpr Duration kDiskLagLasts = std::chrono::seconds(3);

  struct Allowance {
    std::string_view what;  // a literal
    MonotonicTime since;
    Duration length{};
    bool awaits_disks = false;  // it begins again after a disk has lagged
  };

  WaitChecker(Duration deadline, std::function<void(std::string)> fail)
      : deadline_(deadline), fail_(std::move(fail)) {}

  // Until the node gets the request, or it is refused.
  Allowance ToWait(const node::TimeLimit& limit, bool is_large_write) const;
  Allowance ToWait(MonotonicTime now, const wire::ForwardRequest& message) const;
  // From then until its reply.
  Allowance ToRun(MonotonicTime now, const node::TimeLimit& limit, bool is_write) const;

  // Call it with every tick. A gap means that the process was frozen, which excuses a delay.
  void NoteAwake(MonotonicTime now);
  void NoteDiskLag(MonotonicTime now) { disks_lag_until_ = now + kDiskLagLasts; }
  void Check(MonotonicTime now, const Allowance& allowed);

 private:
  const Duration deadline_;
  const std::function<void(std::string)> fail_;
  MonotonicTime last_awake_;
  MonotonicTime awake_since_;
  MonotonicTime disks_lag_until_;
};

}  // namespace eddy::sim
