// How long the loop was busy each time it went round: that long whatever came meanwhile waited.
// Loop thread only.
#pragma once

#include <cstdint>

#include "base/histogram.h"
#include "base/time.h"

namespace eddy::server {

class LoopMeter {
 public:
  // Something has come, or the time to wait for it is over.
  void Woke(MonotonicTime at) { woke_at_ = at; }
  // The loop waits from now on.
  void Waits(MonotonicTime from) {
    if (woke_at_ != MonotonicTime{}) busy_us_.Add(static_cast<uint64_t>((from - woke_at_).count()));
  }

  const Histogram& busy_us() const { return busy_us_; }

 private:
  MonotonicTime woke_at_;
  Histogram busy_us_;
};

}  // namespace eddy::server
