#include "node/health/node_health.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace eddy::node {

namespace {

// Early enough for the peers to hear of it before their own syncs count as hanging.
constexpr Duration kSyncLagsAfter = std::chrono::milliseconds(250);
constexpr Duration kSlowSyncMargin = std::chrono::milliseconds(20);
// Greater, because a leader's notices queue behind the values that it sends.
constexpr Duration kSlowNetworkMargin = std::chrono::milliseconds(50);
// Causes that follow each other so closely count as one.
constexpr Duration kSameCauseWithin = std::chrono::seconds(2);
constexpr Duration kLoopStallMin = std::chrono::milliseconds(40);
constexpr Duration kSyncStallMin = std::chrono::milliseconds(100);
constexpr Duration kSyncStallsTolerated = std::chrono::milliseconds(1500);
// Longer than the usual period of a CPU quota, which throttles whichever node has the load.
constexpr Duration kLoopPauseMin = std::chrono::milliseconds(120);
constexpr int kLoopPauseToCpuTime = 16;
constexpr Duration kLoopPausesTolerated = std::chrono::seconds(2);
constexpr int kStallSeconds = 3;

// Ascending, and without those that are not measured.
template <class Figure>
std::vector<Duration> MeasuredTimes(std::span<const NodeHealth::Peer> peers, Figure figure) {
  std::vector<Duration> times;
  for (const NodeHealth::Peer& peer : peers) {
    if (figure(peer) > Duration{}) times.push_back(figure(peer));
  }
  std::ranges::sort(times);
  return times;
}

// With a single peer, every vote needs this node anyway.
bool IsFarAboveMedian(Duration own, const std::vector<Duration>& others) {
  return others.size() >= 2 && own / 4 > others[others.size() / 2];
}

}  // namespace

void NodeHealth::NoteStore(const StoreState& store) {
  if (store.syncs != store_.syncs) {
    quickest_sync_ = std::min(quickest_sync_.value_or(Duration::max()), store.last_sync);
  }
  store_ = store;
}

void NodeHealth::Tick(MonotonicTime now, Duration late_by, std::span<const Peer> peers) {
  late_by_ = std::max(late_by_, late_by);
  NoteStalls(now, late_by);
  if (now >= second_ends_at_) {
    second_ends_at_ = now + std::chrono::seconds(1);
    JudgeSpeed(peers);
    JudgeStalls(now, peers);
  }
  // A sync that has stood still together with the process says nothing about the disk.
  if (late_by < kSyncLagsAfter || store_.syncing_for == Duration{}) JudgeStore(now, peers);
  if (store_failed_) {
    Penalise(now, wire::Penalty::kStoreFailed);
  } else if (IsSlow()) {
    slow_at_ = now;
    Penalise(now, wire::Penalty::kSlow);
  }
  if (now >= caused_at_ + length_) penalty_ = wire::Penalty::kNone;
}

void NodeHealth::JudgeStore(MonotonicTime now, std::span<const Peer> peers) {
  if (store_.is_stalled || store_.syncing_for >= kSyncLagsAfter) {
    sync_lags_until_ = now + kSyncHangsAfter;
  }
  times_.sync_lags = now < sync_lags_until_;
  const auto lagging = static_cast<size_t>(
      std::ranges::count_if(peers, [](const Peer& peer) { return peer.times.sync_lags; }));
  // With a single peer, every vote needs this node anyway.
  const bool is_excused = !store_failed_ && (peers.size() < 2 || 2 * lagging >= peers.size());
  store_failed_ = store_.has_error || has_outdated_disk_ ||
                  store_.syncing_for >= (is_excused ? kSyncSurelyHangsAfter : kSyncHangsAfter);
}

void NodeHealth::JudgeSpeed(std::span<const Peer> peers) {
  const auto trips = MeasuredTimes(peers, [](const Peer& peer) { return peer.round_trip; });
  times_.round_trip = trips.empty() ? Duration{} : trips[(trips.size() - 1) / 2];
  times_.sync = std::exchange(quickest_sync_, std::nullopt).value_or(store_.syncing_for);
  // A message waits for this node twice: to be sent, and to be read.
  const Duration queued = 2 * std::max(late_by_, late_by_before_);
  late_by_before_ = std::exchange(late_by_, {});
  const bool is_slow =
      IsFarAboveMedian(times_.sync - kSlowSyncMargin,
                       MeasuredTimes(peers, [](const Peer& peer) { return peer.times.sync; })) ||
      IsFarAboveMedian(
          times_.round_trip - queued - kSlowNetworkMargin,
          MeasuredTimes(peers, [](const Peer& peer) { return peer.times.round_trip; }));
  slow_seconds_ = is_slow ? std::min(slow_seconds_ + 1, kSlowSeconds) : 0;
}

void NodeHealth::NoteStalls(MonotonicTime now, Duration late_by) {
  if (late_by >= kLoopStallMin) {
    loop_stalls_.Add(now, late_by);
    if (times_.stalls) times_.stalls->loop = loop_stalls_.Total();
  }
  // Over two ticks, because the time of a tick is read before the work of its iteration.
  const Duration worked = cpu_times_.back() - cpu_times_.front();
  if (cpu_times_.front() > Duration{} &&
      late_by >= std::max(kLoopPauseMin, kLoopPauseToCpuTime * worked)) {
    pauses_.Add(now, late_by);
  }
  const Duration before = std::exchange(syncing_for_, store_.syncing_for);
  if (before >= kSyncStallMin && syncing_for_ < before) sync_stalls_.Add(now, before);
}

void NodeHealth::JudgeStalls(MonotonicTime now, std::span<const Peer> peers) {
  loop_stalls_.Expire(now);
  pauses_.Expire(now);
  sync_stalls_.Expire(now);
  times_.stalls = wire::StallTimes{.syncs = sync_stalls_.Total(), .loop = loop_stalls_.Total()};
  const Duration own = sync_stalls_.Recurring(now) - 2 * times_.stalls->loop;
  // A peer that does not sync shows nothing about a disk that it may share with this node.
  const auto others = MeasuredTimes(peers, [](const Peer& peer) {
    const wire::NodeTimes& times = peer.times;
    return times.stalls && times.sync > Duration{} ? times.sync + times.stalls->syncs : Duration{};
  });
  const auto loops = MeasuredTimes(peers, [](const Peer& peer) {
    return peer.times.stalls ? kLoopStallMin + peer.times.stalls->loop : Duration{};
  });
  const Duration paused = pauses_.Recurring(now);
  const bool stalls = (own >= kSyncStallsTolerated && IsFarAboveMedian(own, others)) ||
                      (paused >= kLoopPausesTolerated && IsFarAboveMedian(paused, loops));
  stall_seconds_ = stalls ? std::min(stall_seconds_ + 1, kStallSeconds) : 0;
}

bool NodeHealth::IsSlow() const {
  return slow_seconds_ >= kSlowSeconds || stall_seconds_ >= kStallSeconds || links_stall_;
}

bool NodeHealth::WasJustSlow(MonotonicTime now) const {
  return penalty_ == wire::Penalty::kSlow && slow_at_ &&
         now < *slow_at_ + std::chrono::seconds(kSlowSeconds);
}

void NodeHealth::Penalise(MonotonicTime now, wire::Penalty cause) {
  if (length_ == Duration{} || now >= caused_at_ + kForgetsAfter) {
    length_ = kPenaltyMin;
  } else if (now >= caused_at_ + kSameCauseWithin && penalty_ != wire::Penalty::kSlow) {
    // A slow node's stalls come and go, and are all one fault.
    length_ = std::min(2 * length_, kPenaltyMax);
  }
  caused_at_ = now;
  penalty_ = std::max(penalty_, cause);
}

}  // namespace eddy::node
