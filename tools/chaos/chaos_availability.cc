#include "tools/chaos/chaos_availability.h"

#include <chrono>
#include <map>
#include <string>

#include <fmt/format.h>

namespace eddy::tools {

namespace {

constexpr uint64_t kElectionsInWindowMax = 4;

bool IsProbeServed(const ChaosProbe& probe) {
  return probe.succeeded && probe.ended - probe.began <= std::chrono::seconds(1);
}

// Empty if the workload was available.
std::string OutageInWindow(const ChaosHistory& history, const ChaosWindow& window, ChaosLoad load) {
  std::map<size_t, uint64_t> served;  // by node
  uint64_t failed = 0;
  for (const ChaosProbe& probe : history.probes) {
    if (probe.load != load || probe.node == window.impaired) continue;
    uint64_t& of_node = served[probe.node];
    if (probe.began < window.began || probe.ended > window.ended) continue;
    ++(IsProbeServed(probe) ? of_node : failed);
  }
  for (const auto& [node, count] : served) {
    if (count == 0) return fmt::format("n{} served no write", node + 1);
  }
  return failed > 1 ? fmt::format("{} writes failed or were late", failed) : std::string();
}

}  // namespace

void CheckAvailability(const ChaosHistory& history, ChaosVerdict* verdict) {
  for (const ChaosProbe& probe : history.probes) {
    ChaosLoadVerdict& figures = verdict->loads[probe.load];
    ++figures.probes;
    if (IsProbeServed(probe)) ++figures.served;
  }
  for (const ChaosWindow& window : history.windows) {
    for (auto& [load, figures] : verdict->loads) {
      if (figures.probes == 0) continue;
      const std::string outage = OutageInWindow(history, window, load);
      figures.available = figures.available.value_or(true) && outage.empty();
      if (outage.empty()) continue;
      verdict->violations.push_back(
          {"clients are served",
           fmt::format("{}, {}: {}", window.fault, ChaosLoadName(load), outage),
           {}});
    }
    if (window.elections <= kElectionsInWindowMax) continue;
    verdict->violations.push_back(
        {"elections stop", fmt::format("{}: {} elections", window.fault, window.elections), {}});
  }
}

}  // namespace eddy::tools
