#include "tools/chaos/chaos_availability.h"

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>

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

// Empty if there is no sign of it.
std::string OverloadAround(const ChaosHistory& history, const ChaosWindow& window) {
  constexpr uint64_t kIdlePercentMin = 5;
  constexpr std::chrono::milliseconds kBaselineProbeMax{250};
  if (history.baseline) {
    uint64_t probes = 0;
    uint64_t poor = 0;
    for (const ChaosProbe& probe : history.probes) {
      if (probe.ended < history.baseline->began || probe.ended > history.baseline->ended) continue;
      ++probes;
      if (!probe.succeeded || probe.ended - probe.began > kBaselineProbeMax) ++poor;
    }
    if (probes == 0) return "no write ended before the first fault";
    if (poor > 0)
      return fmt::format("{} of {} writes failed or were slow without a fault", poor, probes);
    if (history.baseline->idle_percent < kIdlePercentMin)
      return "the processors were saturated without a fault";
  }
  return window.idle_percent < kIdlePercentMin ? "the processors were saturated" : "";
}

}  // namespace

void CheckAvailability(const ChaosHistory& history, ChaosVerdict* verdict) {
  for (const ChaosProbe& probe : history.probes) {
    ChaosLoadVerdict& figures = verdict->loads[probe.load];
    ++figures.probes;
    if (IsProbeServed(probe)) ++figures.served;
  }
  std::set<ChaosLoad> unjudged;
  for (const ChaosWindow& window : history.windows) {
    const std::string overload = OverloadAround(history, window);
    const auto report = [&](const char* promise, std::string text) {
      if (overload.empty()) return verdict->violations.push_back({promise, std::move(text), {}});
      verdict->unjudged.push_back(std::move(text));
      verdict->overload = overload;
    };
    for (auto& [load, figures] : verdict->loads) {
      const bool needs_majority = load != ChaosLoad::kSiblings && load != ChaosLoad::kSpreadKeys &&
                                  load != ChaosLoad::kCarts;
      if (figures.probes == 0 || (window.is_partition && needs_majority)) continue;
      const std::string outage = OutageInWindow(history, window, load);
      figures.available = figures.available.value_or(true) && (outage.empty() || !overload.empty());
      if (outage.empty()) continue;
      if (!overload.empty()) unjudged.insert(load);
      report("clients are served",
             fmt::format("{}, {}: {}", window.fault, ChaosLoadName(load), outage));
    }
    if (window.is_partition || window.elections <= kElectionsInWindowMax) continue;
    report("elections stop", fmt::format("{}: {} elections", window.fault, window.elections));
  }
  for (auto& [load, figures] : verdict->loads) {
    if (unjudged.contains(load) && figures.available == true) figures.available.reset();
  }
}

}  // namespace eddy::tools
