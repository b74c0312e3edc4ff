// The last hour of this node's client requests and resource usage, in intervals of ten seconds, so
// that the web console has charts as soon as it is opened. Each interval keeps a coarse latency
// histogram rather than percentiles, because only histograms can be added up across nodes. The
// history is in memory and restarts empty. Loop thread only.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/metrics/latencies.h"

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

  struct Resources {
    uint64_t processor_us = 0;  // since the process started
    uint64_t resident_bytes = 0;
    std::optional<uint64_t> disk_free_percent = {};  // nullopt: the node has no files
  };

  struct Interval {
    MonotonicTime from;
    MonotonicTime to;
    CountsByOperation operations;
    // At its end, except that processor_us is what the interval used. Absent while it is open.
    std::optional<Resources> resources = {};
  };

  // Closes the current interval once it is kInterval long. The first call starts the history.
  void Tick(MonotonicTime now, const Latencies& latencies, const Resources& resources);

  // Oldest first, without gaps. The last interval is still open and ends at `now`.
  std::vector<Interval> Read(MonotonicTime now, const Latencies& latencies) const;

 private:
  Interval OpenInterval(MonotonicTime now, const CountsByOperation& totals) const;

  std::deque<Interval> closed_;  // at most kRetention / kInterval
  std::optional<MonotonicTime> opened_at_;
  CountsByOperation totals_at_opening_;
  uint64_t processor_us_at_opening_ = 0;
};

}  // namespace eddy::server
