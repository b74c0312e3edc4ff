#include "node/cluster/cluster_clock.h"

#include <algorithm>
#include <cstdint>
#include <span>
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
// Each change of the slowest clock publishes a view.
constexpr Offset kSlowestStep{250};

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
  if (!floor_ && stored_ != WallTime()) floor_ = OffsetOf({now.monotonic, stored_});
  // Between two equal groups, the time that has counted so far wins. Without one the earlier time
  // does, because it expires nothing.
  const auto median = [this](std::span<const Offset> votes) {
    const Offset later = votes[votes.size() / 2];
    const bool keeps_later = had_majority_ && AreWithin(kTolerance, later, *agreed_);
    return keeps_later ? later : votes[(votes.size() - 1) / 2];
  };
  const auto count_near = [&](Offset time) {
    return static_cast<size_t>(std::ranges::count_if(
        clocks, [&](Offset clock) { return AreWithin(kTolerance, clock, time); }));
  };
  Offset agreed = median(clocks);
  if (floor_ && 2 * count_near(agreed) <= machines.size()) {
    const std::span<const Offset> votes(std::ranges::upper_bound(clocks, *floor_ - kTolerance),
                                        clocks.end());
    agreed = votes.empty() ? *floor_ : median(votes);
  }
  agreed_ = agreed;
  // A member whose clock is further behind uses the agreed time.
  const auto slowest_used = std::ranges::upper_bound(clocks, agreed - kTolerance);
  const Offset slowest = slowest_used == clocks.end() ? agreed : std::min(*slowest_used, agreed);
  if (!slowest_ || !AreWithin(kSlowestStep, *slowest_, slowest)) slowest_ = slowest;
  const size_t agreeing = count_near(agreed);
  has_majority_ = 2 * agreeing > machines.size();
  had_majority_ |= has_majority_;
  if (has_majority_) floor_ = agreed;
  error_ = now.wall - TimeAt(now);
  is_uncertain_ =
      error_ != Offset() || (!has_majority_ && (agreeing < clocks.size() || agreeing == 1));
}

std::optional<WallTime> ClusterClock::TakeTimeToStore(Now now) {
  // A clock that is behind by less than this and the time of the outage keeps its vote.
  constexpr Duration kStoreEvery = std::chrono::minutes(1);
  if (!has_majority_) return std::nullopt;
  const bool was_set = !last_stored_ || !AreWithin(kTolerance, *last_stored_, *agreed_);
  if (!was_set && now.monotonic < store_at_) return std::nullopt;
  last_stored_ = agreed_;
  store_at_ = now.monotonic + kStoreEvery;
  return now.wall - OffsetOf(now) + *agreed_;
}

}  // namespace eddy::cluster
