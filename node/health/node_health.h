// A node's verdict on itself: whether its store works, and whether it has a penalty, which makes
// the other replicas lead its keys. Leadership, Sentinel, health checks and `status`
// all use this verdict. Only the node itself judges, so that all nodes agree. It compares itself
// with its peers, because load or a shared disk that slows all of them is no reason to change the
// leader. Part of the node, on its thread.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <span>

#include "base/time.h"
#include "node/health/stall_window.h"
#include "node/health/store_state.h"
#include "wire/candidacy.h"

namespace eddy::node {

class NodeHealth {
 public:
  // A penalty outlasts its cause by this time, which doubles with each further penalty.
  static constexpr Duration kPenaltyMin = std::chrono::seconds(30);
  static constexpr Duration kPenaltyMax = std::chrono::minutes(16);
  static constexpr Duration kForgetsAfter = std::chrono::hours(1);
  static constexpr Duration kSyncHangsAfter = std::chrono::seconds(1);
  // Even if the peers' syncs lag too, or no quorum can do without this node.
  static constexpr Duration kSyncSurelyHangsAfter = std::chrono::seconds(5);
  static constexpr int kSlowSeconds = 5;

  // A connected member of this node's region whose store works.
  struct Peer {
    wire::NodeTimes times;
    Duration round_trip{};  // from this node; zero: not measured
  };

  void NoteStore(const StoreState& store);
  // An outdated disk (node/quorum/disk_generation.h) gives no votes, so it counts as a failed
  // store.
  void NoteOutdatedDisk(bool is_outdated) { has_outdated_disk_ = is_outdated; }
  // As LinkMonitor::is_at_fault.
  void NoteLinksStall(bool stall) { links_stall_ = stall; }
  // The CPU time that the node's thread has used so far. Without a call before each tick, every
  // late tick counts as load.
  void NoteCpuTime(Duration used) { cpu_times_ = {cpu_times_[1], cpu_times_[2], used}; }
  // `late_by`: how long this tick has waited for the node's own work, or for a processor.
  void Tick(MonotonicTime now, Duration late_by, std::span<const Peer> peers);
  // Call it for as long as the cause lasts.
  void Penalise(MonotonicTime now, wire::Penalty cause);
  // Ends the penalty, unless its cause lasts.
  void Pardon() {
    if (!store_failed_ && !IsSlow()) penalty_ = wire::Penalty::kNone;
  }

  wire::Penalty penalty() const { return penalty_; }
  bool store_failed() const { return store_failed_; }
  // Whether the cause of the penalty kSlow was seen in the last few seconds.
  bool WasJustSlow(MonotonicTime now) const;
  // Without `ready_for` and the stalls of links.
  const wire::NodeTimes& times() const { return times_; }

 private:
  void JudgeStore(MonotonicTime now, std::span<const Peer> peers);
  void JudgeSpeed(std::span<const Peer> peers);
  void NoteStalls(MonotonicTime now, Duration late_by);
  void JudgeStalls(MonotonicTime now, std::span<const Peer> peers);
  bool IsSlow() const;

  StoreState store_;
  bool has_outdated_disk_ = false;
  bool store_failed_ = false;
  MonotonicTime sync_lags_until_ = MonotonicTime::min();
  wire::NodeTimes times_;

  // Of the current second.
  MonotonicTime second_ends_at_ = MonotonicTime::min();
  std::optional<Duration> quickest_sync_;
  Duration late_by_{};
  Duration late_by_before_{};  // in the second before it
  int slow_seconds_ = 0;       // in a row

  StallWindow loop_stalls_;
  StallWindow pauses_;                   // those of the loop's stalls in which it has hardly run
  std::array<Duration, 3> cpu_times_{};  // at the last ticks, the oldest first
  StallWindow sync_stalls_;
  Duration syncing_for_{};  // at the last tick
  int stall_seconds_ = 0;   // in a row
  bool links_stall_ = false;
  std::optional<MonotonicTime> slow_at_;

  wire::Penalty penalty_ = wire::Penalty::kNone;
  MonotonicTime caused_at_;
  Duration length_{};  // of the last penalty; zero: there was none
};

}  // namespace eddy::node
