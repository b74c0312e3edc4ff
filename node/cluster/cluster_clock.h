// The time of day that a node goes by. That is its own wall clock, unless the clocks of most
// machines disagree with it. Then it is theirs, so that one wrong clock neither expires live keys
// nor gives new keys a wrong expiry (docs/internals/decisions/cluster-clock.md).
//
// Clocks are kept as offsets from this node's monotonic clock. A reading therefore stays valid
// while its peer is away, and a jump of the own wall clock has no effect until it has been
// compared. Pure; every `Now` here is of the node's own clocks.
#pragma once

#include <chrono>
#include <map>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "ring/layout.h"

namespace eddy::cluster {

class ClusterClock {
 public:
  using Offset = std::chrono::milliseconds;

  // Clocks agree if they are closer than this, which is far more than a reading can be wrong by.
  static constexpr Offset kTolerance{10'000};

  // `stored`: a time that a majority agreed on before this start; zero if there is none.
  explicit ClusterClock(WallTime stored = {}) : stored_(stored) {}

  // A peer has told its time. `asked_at`: when this node asked for it; nullopt: not known, so the
  // message may be old. Unless that confirms what is known, the peer is to be asked.
  void Note(Now now, NodeId peer, WallTime there, std::optional<MonotonicTime> asked_at);
  bool IsToBeAsked(NodeId peer) const;
  // True once after the own wall clock has been set. The others should then be told and asked.
  bool TakeJump(Now now);
  // Compares the clocks of the layout's machines, if anything has changed. `layout` may be null.
  void Update(Now now, const ring::Layout* layout, NodeId self);

  WallTime TimeAt(Now now) const {
    const bool is_outvoted = agreed_ && std::chrono::abs(OffsetOf(now) - *agreed_) >= kTolerance;
    return is_outvoted ? now.wall - OffsetOf(now) + *agreed_ : now.wall;
  }
  // The agreed time, if most machines agree on it and it is due to be stored.
  std::optional<WallTime> TakeTimeToStore(Now now);
  // How far the own clock is ahead of the agreed time, or behind it (negative). Zero: it agrees.
  Offset error() const { return error_; }
  // The own clock is wrong, or no majority decides and clocks disagree, or no second one is known.
  bool is_uncertain() const { return is_uncertain_; }
  // The offset of the slowest clock that a member uses, to within a quarter of a second.
  std::optional<Offset> slowest() const { return slowest_; }

 private:
  struct Reading {
    Offset offset{};
    bool is_to_be_asked = false;
  };

  static Offset OffsetOf(Now now) {
    return now.wall.time_since_epoch() -
           std::chrono::duration_cast<Offset>(now.monotonic.time_since_epoch());
  }

  const WallTime stored_;
  // The true time is not earlier than this, so without a majority an earlier clock has no vote.
  std::optional<Offset> floor_;
  std::optional<Offset> last_stored_;  // in this run
  MonotonicTime store_at_;
  bool has_majority_ = false;
  std::map<NodeId, Reading> readings_;
  std::optional<Offset> own_;     // when the last jump was noticed
  std::optional<Offset> agreed_;  // nullopt: nothing has been compared
  bool had_majority_ = false;     // for `agreed_`, at some time
  bool is_due_ = true;
  uint64_t layout_version_ = 0;
  Offset error_{};
  std::optional<Offset> slowest_;
  bool is_uncertain_ = false;
};

}  // namespace eddy::cluster
