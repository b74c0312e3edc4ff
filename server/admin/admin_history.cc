#include "server/admin/admin_history.h"

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/metrics/request_history.h"

namespace eddy::server {

AdminAnswer ShowRequestHistory(const ProcessSubject& process,
                               const nlohmann::ordered_json& /*none*/) {
  if (process.history == nullptr || process.latencies == nullptr) {
    return Fail(Code::kUnsupported, "this node serves no clients");
  }
  const MonotonicTime now = process.now.monotonic;
  auto intervals = nlohmann::ordered_json::array();
  for (const RequestHistory::Interval& interval : process.history->Read(now, *process.latencies)) {
    nlohmann::ordered_json shown = {
        {"from_ms_ago", (now - interval.from) / std::chrono::milliseconds(1)},
        {"to_ms_ago", (now - interval.to) / std::chrono::milliseconds(1)}};
    for (size_t i = 0; i < kOperationNames.size(); ++i) {
      const RequestHistory::Counts& counts = interval.operations[i];
      if (counts.latencies.empty() && counts.failed == 0) continue;
      shown[std::string(kOperationNames[i])] = {{"took_below_us", counts.latencies},
                                                {"failed", counts.failed}};
    }
    if (const auto& resources = interval.resources) {
      shown["processor_us"] = resources->processor_us;
      shown["resident_bytes"] = resources->resident_bytes;
      if (resources->disk_free_percent) shown["disk_free_percent"] = *resources->disk_free_percent;
    }
    intervals.push_back(std::move(shown));
  }
  return nlohmann::ordered_json{{"intervals", std::move(intervals)}};
}

}  // namespace eddy::server
