#include "ring/coverage.h"

#include <algorithm>
#include <map>
#include <vector>

namespace eddy::ring {

std::optional<uint64_t> EarliestCoveredTick(std::span<const MemberHistory> members,
                                            const RegionWriteQuorum& quorum_of) {
  std::map<std::string, std::map<std::string, uint64_t>> regions;
  for (const MemberHistory& member : members) {
    uint64_t& since = regions[member.region][member.machine];
    since = std::max(since, member.since.value_or(UINT64_MAX));
  }
  std::optional<uint64_t> earliest;
  for (const auto& [region, machines] : regions) {
    const size_t quorum = std::min(quorum_of(region, machines.size()), machines.size());
    if (quorum == 0) continue;
    std::vector<uint64_t> ticks;
    ticks.reserve(machines.size());
    for (const auto& [machine, since] : machines) ticks.push_back(since);
    std::ranges::sort(ticks);
    earliest = std::max(earliest.value_or(0), ticks[ticks.size() - quorum]);
  }
  return earliest == UINT64_MAX ? std::nullopt : earliest;
}

}  // namespace eddy::ring
