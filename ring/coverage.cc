#include "ring/coverage.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/machine.h"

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

std::vector<bool> PartitionsUsing(const LayoutHistory& history, const Layout& layout) {
  std::vector<bool> uses;
  if (layout.version() == history.newest().version()) return uses;
  for (const PartitionState& state : history.table().states()) {
    uses.push_back(state.serving == layout.version() || state.former == layout.version());
  }
  return uses;
}

PartitionCoverage::PartitionCoverage(const Layout* layout, std::vector<bool> uses)
    : layout_(layout), uses_(std::move(uses)) {
  std::map<std::string_view, size_t> numbers;
  for (const Member& member : layout->members()) {
    machines_.push_back(numbers.emplace(MachineOf(member.name), numbers.size()).first->second);
  }
}

void PartitionCoverage::Require(const Shares& shares, std::optional<PartitionId> only,
                                const std::function<size_t(size_t machines)>& quorum_of) {
  std::set<std::vector<MemberIndex>> distinct;
  std::vector<MemberIndex> list;
  const uint32_t end = only ? only->value + 1 : layout_->partition_count();
  for (uint32_t partition = only ? only->value : 0; partition < end; ++partition) {
    if (!uses_.empty() && !uses_[partition]) {
      has_skipped_ = true;
      continue;
    }
    list.clear();
    for (const auto& [region, count] : shares) {
      const auto replicas = layout_->FindRegion(region)->PreferenceList({partition}, count);
      list.insert(list.end(), replicas.begin(), replicas.end());
    }
    std::ranges::sort(
        list, {}, [this](MemberIndex index) { return std::pair(machines_[index.value], index); });
    if (!list.empty()) distinct.insert(list);
  }
  for (const std::vector<MemberIndex>& replicas : distinct) {
    std::set<size_t> machines;
    for (const MemberIndex replica : replicas) machines.insert(machines_[replica.value]);
    size_t& least = quorums_.emplace(replicas, machines.size()).first->second;
    least = std::clamp<size_t>(quorum_of(machines.size()), 1, least);
  }
}

std::optional<uint64_t> PartitionCoverage::EarliestTick(const SinceOf& since_of) const {
  std::vector<uint64_t> since;
  since.reserve(machines_.size());
  for (const Member& member : layout_->members())
    since.push_back(since_of(member).value_or(UINT64_MAX));
  uint64_t earliest = quorums_.empty() && !has_skipped_ ? UINT64_MAX : 0;
  std::vector<uint64_t> ticks;  // of each machine
  for (const auto& [replicas, quorum] : quorums_) {
    ticks.clear();
    size_t machine = SIZE_MAX;
    for (const MemberIndex replica : replicas) {
      if (machine != machines_[replica.value]) ticks.push_back(0);
      machine = machines_[replica.value];
      ticks.back() = std::max(ticks.back(), since[replica.value]);
    }
    std::ranges::sort(ticks);
    earliest = std::max(earliest, ticks[ticks.size() - quorum]);
  }
  return earliest == UINT64_MAX ? std::nullopt : std::optional(earliest);
}

bool PartitionCoverage::IsCoveredBy(const std::function<bool(const Member&)>& is_present) const {
  const auto since_of = [&](const Member& member) {
    return is_present(member) ? std::optional<uint64_t>(0) : std::nullopt;
  };
  return quorums_.empty() || EarliestTick(since_of).has_value();
}

}  // namespace eddy::ring
