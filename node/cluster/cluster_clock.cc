#include "node/cluster/cluster_clock.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/machine.h"

namespace eddy::cluster {

namespace {

using Offset = ClusterClock::Offset;

// An answer that has taken longer says too little about the peer's time.
constexpr Duration kRoundTripMax = std::chrono::seconds(2);
// A smaller change of an offset is drift, or the delay of a message.
constexpr Offset kJumpMin{1'000};

bool AreWithin(Offset distance, Offset a, Offset b) { return std::chrono::abs(a - b) < distance; }

}  // namespace

void ClusterClock::Note(Now now, NodeId peer, WallTime there,
                        std::optional<MonotonicTime> asked_at) {
  // Whatever a peer sends must not overflow.
  there = std::clamp(there, WallTime(), WallTime(Offset(int64_t{1} << 46)));
  const Offset offset = OffsetOf({now.monotonic, there});
  const bool is_recent = asked_at && now.monotonic - *asked_at <= kRoundTripMax;
  // The first message of a peer comes with its connection, and is better than no reading.
  const auto [known, is_first] = readings_.try_emplace(peer, Reading{offset});
  Reading& reading = known->second;
  if (is_recent) {
    reading = {offset};
  } else {
    reading.is_to_be_asked |=
        !AreWithin(kJumpMin, offset, is_first ? OffsetOf(now) : reading.offset);
  }
  is_due_ = true;
}

bool ClusterClock::IsToBeAsked(NodeId peer) const {
  const auto reading = readings_.find(peer);
  return reading != readings_.end() && reading->second.is_to_be_asked;
}

bool ClusterClock::TakeJump(Now now) {
  if (own_ && AreWithin(kJumpMin, *own_, OffsetOf(now))) return false;
  is_due_ = true;
  return std::exchange(own_, OffsetOf(now)).has_value();
}

void ClusterClock::Update(Now now, const ring::Layout* layout, NodeId self) {
  if (layout == nullptr || (!is_due_ && layout->version() == layout_version_)) return;
  is_due_ = false;
  layout_version_ = layout->version();
  const Offset own = OffsetOf(now);
  // The cores of a machine share its clock.
  std::map<std::string_view, std::optional<Offset>> machines;
  for (const ring::Member& member : layout->members()) {
    std::optional<Offset>& clock = machines[ring::MachineOf(member.name)];
    if (member.id == self) {
      clock = own;
    } else if (const auto reading = readings_.find(member.id);
               !clock && reading != readings_.end()) {
      clock = reading->second.offset;
    }
  }
  std::vector<Offset> clocks;
  for (const auto& [machine, clock] : machines) {
    if (clock) clocks.push_back(*clock);
  }
  if (clocks.empty()) return;
  std::ranges::sort(clocks);
  // Between two equal groups, the time that has counted so far wins. Without one the earlier time
  // does, because it expires nothing.
  const Offset earlier = clocks[(clocks.size() - 1) / 2];
  const Offset later = clocks[clocks.size() / 2];
  const bool keeps_later = had_majority_ && AreWithin(kTolerance, later, *agreed_);
  agreed_ = keeps_later ? later : earlier;
  const auto agreeing = static_cast<size_t>(std::ranges::count_if(
      clocks, [&](Offset clock) { return AreWithin(kTolerance, clock, *agreed_); }));
  const bool has_majority = 2 * agreeing > machines.size();
  had_majority_ |= has_majority;
  error_ = now.wall - TimeAt(now);
  is_uncertain_ = error_ != Offset() || (!has_majority && agreeing < clocks.size());
}

}  // namespace eddy::cluster
