// When to repeat a step of anti-entropy that a store has refused as busy. A failed step voids its
// whole comparison, and under load one of thousands is always refused. A value.
#pragma once

#include <chrono>
#include <optional>

#include "base/status.h"
#include "base/time.h"

namespace eddy::node {

class BusyPause {
 public:
  // False: it is another error, or the step was refused too often. Each pause is twice as long as
  // the last, and all together take five seconds.
  bool Begin(const Error& error, MonotonicTime now) {
    if (error.code != Code::kBusy || error.reason == Reason::kSuperseded || pauses_ == kPausesMax)
      return false;
    ends_at_ = now + kFirstPause * (1 << pauses_++);
    return true;
  }
  // True once for each pause.
  bool TakeEnd(MonotonicTime now) {
    if (!ends_at_ || now < *ends_at_) return false;
    ends_at_.reset();
    return true;
  }

 private:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(10);
  static constexpr int kPausesMax = 9;

  int pauses_ = 0;
  std::optional<MonotonicTime> ends_at_;
};

}  // namespace eddy::node
