#include "node/node_health.h"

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
  if (now >= second_ends_at_) {
    second_ends_at_ = now + std::chrono::seconds(1);
    JudgeSpeed(peers);
  }
  // A sync that has stood still together with the process says nothing about the disk.
  if (late_by < kSyncLagsAfter || store_.syncing_for == Duration{}) JudgeStore(now, peers);
  if (store_failed_) {
    Penalise(now, wire::Penalty::kStoreFailed);
  } else if (slow_seconds_ >= kSlowSeconds) {
    Penalise(now, wire::Penalty::kSlow);
  }
  if (now >= caused_at_ + length_) penalty_ = wire::Penalty::kNone;
}

void NodeHealth::JudgeStore(MonotonicTime now, std::span<const Peer> peers) {
  if (store_.syncing_for >= kSyncLagsAfter) sync_lags_until_ = now + kSyncHangsAfter;
  times_.sync_lags = now < sync_lags_until_;
  const auto lagging = static_cast<size_t>(
      std::ranges::count_if(peers, [](const Peer& peer) { return peer.times.sync_lags; }));
  const bool is_excused = !store_failed_ && 2 * lagging >= peers.size();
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

void NodeHealth::Penalise(MonotonicTime now, wire::Penalty cause) {
  if (length_ == Duration{} || now >= caused_at_ + kForgetsAfter) {
    length_ = kPenaltyMin;
  } else if (now >= caused_at_ + kSameCauseWithin) {
    length_ = std::min(2 * length_, kPenaltyMax);
  }
  caused_at_ = now;
  penalty_ = std::max(penalty_, cause);
}

}  // namespace eddy::node
