// Writes log lines on a thread of its own, so that a stalled reader holds up nobody. Lines that do
// not fit are dropped and counted. The thread exists only while lines wait. Any thread.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/time.h"

namespace eddy::server {

// Blocks until all is written, or the descriptor has failed.
void WriteLogLine(int fd, const std::string& line);

// Shared with its thread, which may outlive the log.
class LogBuffer : public std::enable_shared_from_this<LogBuffer> {
 public:
  // The line that takes the place of so many dropped ones.
  using DescribeGap = std::function<std::string(uint64_t lines)>;

  LogBuffer(int fd, size_t bytes_max, DescribeGap describe_gap)
      : fd_(fd), bytes_max_(bytes_max), describe_gap_(std::move(describe_gap)) {}

  void Add(std::string line);
  // Waits until all lines are written, for so long at most.
  void Flush(Duration wait_max);
  uint64_t dropped() const;

 private:
  void Drain();
  // These require the lock.
  void StartDraining();
  void Queue(std::string line);
  void CloseGap();

  const int fd_;
  const size_t bytes_max_;
  const DescribeGap describe_gap_;

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable drained_;
  std::deque<std::string> lines_;
  size_t bytes_ = 0;
  uint64_t gap_ = 0;  // lines dropped since the last one in lines_
  uint64_t dropped_ = 0;
  bool draining_ = false;
};

}  // namespace eddy::server
