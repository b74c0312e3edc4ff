#include "server/metrics/request_history.h"

#include <cstddef>

namespace eddy::server {

namespace {

RequestHistory::CountsByOperation RequestTotals(const Latencies& latencies) {
  RequestHistory::CountsByOperation totals;
  for (size_t i = 0; i < totals.size(); ++i) {
    const auto operation = static_cast<Operation>(i);
    totals[i].latencies = latencies.Of(operation, Ending::kOk).Quarters();
    for (size_t k = 0; k < kEndingNames.size(); ++k) {
      const auto ending = static_cast<Ending>(k);
      if (ending != Ending::kOk) totals[i].failed += latencies.Of(operation, ending).count();
    }
  }
  return totals;
}

// Totals only grow, so every histogram bucket of `before` is also in `after`, in the same order.
RequestHistory::Counts RequestsBetween(const RequestHistory::Counts& before,
                                       const RequestHistory::Counts& after) {
  RequestHistory::Counts added{.latencies = {}, .failed = after.failed - before.failed};
  auto earlier = before.latencies.begin();
  for (auto [below_us, count] : after.latencies) {
    if (earlier != before.latencies.end() && earlier->first == below_us) {
      count -= earlier->second;
      ++earlier;
    }
    if (count > 0) added.latencies.emplace_back(below_us, count);
  }
  return added;
}

}  // namespace

void RequestHistory::Tick(MonotonicTime now, const Latencies& latencies,
                          const Resources& resources) {
  if (opened_at_ && now - *opened_at_ < kInterval) return;
  CountsByOperation totals = RequestTotals(latencies);
  if (opened_at_) {
    Interval& closed = closed_.emplace_back(OpenInterval(now, totals));
    closed.resources.emplace(resources).processor_us -= processor_us_at_opening_;
  }
  processor_us_at_opening_ = resources.processor_us;
  opened_at_ = now;
  totals_at_opening_ = std::move(totals);
  while (!closed_.empty() && now - closed_.front().to >= kRetention) closed_.pop_front();
}

std::vector<RequestHistory::Interval> RequestHistory::Read(MonotonicTime now,
                                                           const Latencies& latencies) const {
  std::vector<Interval> intervals(closed_.begin(), closed_.end());
  if (opened_at_) intervals.push_back(OpenInterval(now, RequestTotals(latencies)));
  return intervals;
}

RequestHistory::Interval RequestHistory::OpenInterval(MonotonicTime now,
                                                      const CountsByOperation& totals) const {
  Interval interval{.from = *opened_at_, .to = now, .operations = {}};
  for (size_t i = 0; i < totals.size(); ++i) {
    interval.operations[i] = RequestsBetween(totals_at_opening_[i], totals[i]);
  }
  return interval;
}

}  // namespace eddy::server
