// Holds scripts back while earlier ones are writing far more than their keys held. A request is
// admitted by the size of its keys, but a short script can make a value of many megabytes from
// nothing, and that shows only when it has run. A script waits here with its keys, for writes that
// wait for no key, so this cannot deadlock. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

namespace eddy::node {

class Run;
struct OpContext;

class GrowthGate {
 public:
  explicit GrowthGate(size_t bytes_max) : bytes_max_(bytes_max) {}

  // False: the run waits, until Next gives it. The nodes that have forwarded its scripts are told.
  [[nodiscard]] bool Pass(OpContext& context, const Run& run);
  [[nodiscard]] std::optional<uint64_t> Next() {
    if (waiting_.empty() || bytes_ >= bytes_max_) return std::nullopt;
    const uint64_t run = waiting_.front();
    waiting_.pop_front();
    return run;
  }
  // For a run that Next has given. False: it has waited too long, and must be refused.
  [[nodiscard]] static bool AllowTimeToWrite(const OpContext& context, Run& run);

  // The run writes so many bytes that nobody has expected.
  void Began(uint64_t run, size_t bytes) {
    writing_[run] += bytes;
    bytes_ += bytes;
  }
  // For any run.
  void Ended(uint64_t run) {
    if (const auto ended = writing_.extract(run)) bytes_ -= ended.mapped();
  }

 private:
  const size_t bytes_max_;
  std::map<uint64_t, size_t> writing_;  // by run
  size_t bytes_ = 0;
  std::deque<uint64_t> waiting_;
};

}  // namespace eddy::node
