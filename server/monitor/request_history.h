// The last hour of this node's client requests, in intervals of ten seconds, so that the web
// console has charts as soon as it is opened. Each interval keeps a coarse latency histogram rather
// than percentiles, because only histograms can be added up across nodes. The history is in memory
// and restarts empty. Loop thread only.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/monitor/latencies.h"

namespace eddy::server {

class RequestHistory {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);
  static constexpr Duration kRetention = std::chrono::hours(1);

  struct Counts {
    // Successful requests by latency in microseconds, as Histogram::Quarters returns them.
    std::vector<std::pair<uint64_t, uint64_t>> latencies;
    uint64_t failed = 0;
  };
  using CountsByOperation = std::array<Counts, kOperationNames.size()>;

  struct Interval {
    MonotonicTime from;
    MonotonicTime to;
    CountsByOperation operations;
  };

  // Closes the current interval once it is kInterval long. The first call starts the history.
  void Tick(MonotonicTime now, const Latencies& latencies);

  // Oldest first, without gaps. The last interval is still open and ends at `now`.
  std::vector<Interval> Read(MonotonicTime now, const Latencies& latencies) const;

 private:
  Interval OpenInterval(MonotonicTime now, const CountsByOperation& totals) const;

  std::deque<Interval> closed_;  // at most kRetention / kInterval
  std::optional<MonotonicTime> opened_at_;
  CountsByOperation totals_at_opening_;
};

}  // namespace eddy::server
