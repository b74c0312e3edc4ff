#include "node/features/leaders/write_lanes.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

namespace {

// Whether the write's last try may have taken effect.
bool IsLastTryOpen(const ParkedWrite& write) {
  return write.origin.command.repeated && !write.routing.redirected;
}

}  // namespace

std::optional<uint64_t> WriteLanes::Enter(LanePosition* position, PeerIndex coordinator,
                                          bool overwrites) {
  if (position->lane == 0 || position->entered) return 0;
  if (parked_.contains(position->lane)) return std::nullopt;
  Lane& lane = lanes_[position->lane];
  if (lane.in_flight == 0) lane = {.coordinator = coordinator, .round = ++serial_};
  if (lane.coordinator != coordinator || (lane.has_overwrite && !overwrites)) return std::nullopt;
  lane.has_overwrite = overwrites;
  ++lane.in_flight;
  position->entered = true;
  return lane.round;
}

void WriteLanes::Leave(const LanePosition& position, bool took_effect) {
  if (!position.entered) return;
  Lane* const found = lanes_.Find(position.lane);
  if (found == nullptr) return;
  Lane& lane = *found;
  if (took_effect) lane.last_effective = std::max(lane.last_effective, position.serial);
  if (--lane.in_flight > 0) return;
  if (const auto parked = parked_.find(position.lane); parked != parked_.end()) {
    parked->second.last_effective = lane.last_effective;
    due_.insert(position.lane);
  }
  lanes_.Erase(position.lane);
}

void WriteLanes::Park(ParkedWrite&& write, MonotonicTime not_before) {
  const LanePosition position = write.origin.position;
  write.origin.position.entered = false;
  // Lanes are hashes, so a serial is as good as any other name for a lane of one write.
  const uint64_t lane = position.lane != 0 ? position.lane : position.serial;
  Parked& parked = parked_[lane];
  parked.writes.emplace(position.serial, std::move(write));
  parked.not_before = std::max(parked.not_before, not_before);
  ++parked_count_;
  due_.insert(lane);
  Leave(position, false);
}

bool WriteLanes::IsBehindParked(const LanePosition& position) const {
  const auto found = parked_.find(position.lane);
  return found != parked_.end() && !found->second.writes.empty() &&
         found->second.writes.begin()->first < position.serial;
}

void WriteLanes::Wake() {
  for (auto& [lane, parked] : parked_) {
    parked.not_before = MonotonicTime::min();
    due_.insert(lane);
  }
}

std::vector<ParkedWrite> WriteLanes::Tick(const OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  std::vector<ParkedWrite> expired;
  for (auto& [lane, parked] : parked_) {
    for (auto each = parked.writes.begin(); each != parked.writes.end();) {
      const auto write = each++;
      if (!context.IsLate(write->second)) continue;
      expired.push_back(std::move(parked.writes.extract(write).mapped()));
    }
    if (now >= parked.not_before) due_.insert(lane);
  }
  parked_count_ -= expired.size();
  return expired;
}

std::vector<ParkedWrite> WriteLanes::TakeDue(MonotonicTime now) {
  std::vector<ParkedWrite> due;
  for (const uint64_t lane : std::exchange(due_, {})) {
    const auto found = parked_.find(lane);
    if (now < found->second.not_before || lanes_.contains(lane)) continue;
    uint64_t last_open = 0;
    for (const auto& [serial, write] : found->second.writes) {
      if (IsLastTryOpen(write)) last_open = serial;
    }
    for (auto& [serial, write] : found->second.writes) {
      const bool was_refused_alone =
          write.request.IsWrite() && !IsLastTryOpen(write) && !write.routing.has_log;
      write.overtaken =
          serial < found->second.last_effective || (was_refused_alone && serial < last_open);
      due.push_back(std::move(write));
    }
    parked_.erase(found);
  }
  parked_count_ -= due.size();
  return due;
}

}  // namespace eddy::node
