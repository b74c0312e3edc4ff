// `eddy-sim --hunt`: a sweep over several modes on a budget of CPU time. The mode that is furthest
// behind its share runs the next seed. Each seed runs in a process of its own, so the sweep goes on
// after a crash or an endless loop, as it does after a violation.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/simulator/cluster.h"

namespace eddy::sim {

struct HuntedMode {
  std::string name;
  uint32_t weight = 1;
  RunOptions run;  // for any seed
};

struct HuntOptions {
  std::chrono::milliseconds budget{};  // of all jobs together
  uint64_t first_seed = 1;             // of each mode
  unsigned jobs = 1;
  std::function<void(const RunOptions&, const std::string& violation)> on_failure;
};

struct HuntResult {
  uint64_t runs = 0;
  uint64_t failures = 0;
  Duration cpu_time{};
  std::map<std::string, uint64_t> counters;  // summed over the runs
};

// Returns one result for each mode. Requires a process with one thread and no children.
std::vector<HuntResult> Hunt(const std::vector<HuntedMode>& modes, const HuntOptions& options);

}  // namespace eddy::sim
