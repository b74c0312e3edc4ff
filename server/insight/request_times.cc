#include "server/insight/request_times.h"

#include <nlohmann/json.hpp>

namespace eddy::insight {

RequestTimes ReadRequestTimes(const nlohmann::ordered_json& said) {
  RequestTimes times;
  for (const auto& [operation, shown] : said.items()) {
    std::map<uint64_t, uint64_t>& counts = times[operation];
    for (const auto& pair : shown.at("took_below_us")) {
      counts[pair.at(0).get<uint64_t>()] = pair.at(1).get<uint64_t>();
    }
  }
  return times;
}

std::optional<uint64_t> TookLess(const RequestTimes& before, const RequestTimes& after,
                                 const std::string& operation, uint32_t per_myriad) {
  const auto then = before.find(operation);
  const auto now = after.find(operation);
  if (then == before.end() || now == after.end()) return std::nullopt;
  std::map<uint64_t, uint64_t> fresh = now->second;
  for (const auto& [below_us, count] : then->second) {
    uint64_t& left = fresh[below_us];
    if (left < count) return std::nullopt;
    left -= count;
  }
  uint64_t all = 0;
  for (const auto& [below_us, count] : fresh) all += count;
  uint64_t seen = 0;
  for (const auto& [below_us, count] : fresh) {
    seen += count;
    if (count > 0 && seen * 10'000 >= all * per_myriad) return below_us;
  }
  return std::nullopt;
}

}  // namespace eddy::insight
