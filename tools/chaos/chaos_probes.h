// Measures availability in `eddyctl chaos`: for each workload and each of the first nodes, one
// client stays with that node and writes a few times a second. Those of the cache also check that
// no overwritten value returns. Each runs in a thread of its own, from construction on.
#pragma once

#include <deque>
#include <span>
#include <thread>
#include <vector>

#include "tools/chaos/chaos_history.h"
#include "tools/chaos/chaos_workload.h"

namespace eddy::tools {

class ChaosProbes {
 public:
  // Must have a log and this limit before the clients of the cache begin.
  static constexpr const char* kCacheBucket = "redis:3";
  static constexpr const char* kCacheSize = "128KiB";

  ChaosProbes(const ChaosWorkloadOptions& options, std::span<const ChaosLoad> loads);
  // Waits for the probes in flight, and returns all that were sent. Call it once.
  std::vector<ChaosProbe> Stop();

 private:
  std::deque<std::vector<ChaosProbe>> sent_;  // by thread
  std::vector<std::jthread> threads_;
};

}  // namespace eddy::tools
