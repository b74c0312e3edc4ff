// Which layout each partition uses, so that partitions move one at a time
// (docs/internals/decisions/partition-moves.md). The members decide every step, so all of them see
// the same tables in the same order. A value.
//
//                 a new layout V          the switch            the release
//   writes ── U ──────┬────── U and V ─────────────────────────────┬────── V
//   reads  ── U ──────┴────────────────────────┬────── V ──────────┴────── V
//                     └─ new replicas copy     └─ U is `former`    └─ old replicas hand over
//
// Invariants: former < serving <= the newest version. A partition does not switch again before
// its release. No epoch of a partition ever falls.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/status.h"
#include "ring/epoch.h"
#include "ring/layout.h"

namespace eddy::ring {

// A decision that makes a layout the target of all partitions.
struct Target {
  Layout layout;
  // The members that it removes because they have handed over all their data.
  std::set<NodeId> departed = {};

  // target := format(4) layout{bytes} count id*
  std::string Encode() const;
  static bool IsMeantBy(std::string_view bytes);
  static Result<Target> Decode(std::string_view bytes);
};

// A decision that takes some partitions one step further. All lists ascend.
struct PartitionSteps {
  std::vector<uint32_t> unchanged = {};  // the target gives them the replicas that they have
  std::vector<uint32_t> switched = {};
  std::vector<uint32_t> released = {};

  bool empty() const { return unchanged.empty() && switched.empty() && released.empty(); }

  // steps := format(5) (count partition*){3}
  std::string Encode() const;
  static bool AreMeantBy(std::string_view bytes);
  static Result<PartitionSteps> Decode(std::string_view bytes);

  friend bool operator==(const PartitionSteps&, const PartitionSteps&) = default;
};

struct PartitionState {
  uint64_t serving = 0;  // the version of the layout that its reads use
  uint64_t former = 0;   // of the one before its switch, until its release; 0: none
  Epoch epoch = 0;       // of its last switch

  friend auto operator<=>(const PartitionState&, const PartitionState&) = default;
};

class PartitionTable {
 public:
  // A table before the first step. All partitions read by the live version `serving`, and have
  // the oldest one as `former` if that is older. Of two such tables for one newest layout, the one
  // whose move has come further is greater.
  PartitionTable(std::span<const Layout> live, uint64_t serving);

  const PartitionState& Of(PartitionId partition) const { return states_[partition.value]; }
  std::span<const PartitionState> states() const { return states_; }
  // How many PartitionSteps have been decided.
  uint64_t steps() const { return steps_; }
  Epoch epoch() const { return static_cast<Epoch>(target_ + steps_); }
  // When the newest layout was decided, and when the first one of the present moves was.
  Epoch target_epoch() const { return target_epoch_; }
  Epoch moving_since() const { return moving_since_; }

  // A request that was placed before this epoch may miss replicas of the partition.
  Epoch LeastEpochOf(PartitionId partition) const {
    const PartitionState& state = Of(partition);
    return state.serving == target_ || state.epoch > target_epoch_ ? state.epoch : target_epoch_;
  }
  // Versions: the oldest that reads use, and the oldest that writes use.
  uint64_t OldestServing() const;
  uint64_t OldestInUse() const;
  // Whether it left after a handover, so that nothing was lost with it.
  bool HasDeparted(NodeId member) const { return departed_.contains(member); }

  // The next version is decided.
  void Retarget(const std::set<NodeId>& departed);
  // Ignores a step that its partition cannot take.
  void Apply(const PartitionSteps& steps);
  // Keeps only the departed members that one of these layouts still lists.
  void ForgetDeparted(std::span<const Layout> live);

  // table := steps target_epoch moving_since count id* (serving former epoch)*
  // where the versions count back from the newest one, and no former layout is 0.
  void AppendTo(std::string* out) const;
  // nullopt: it is malformed, or does not fit these layouts. Requires that they have the same
  // partitions.
  static std::optional<PartitionTable> Read(ByteReader* reader, std::span<const Layout> live);

  // A later table is greater.
  friend auto operator<=>(const PartitionTable&, const PartitionTable&) = default;

 private:
  uint64_t target_ = 0;  // the newest version
  uint64_t steps_ = 0;
  Epoch target_epoch_ = 0;
  Epoch moving_since_ = 0;
  std::vector<PartitionState> states_;
  std::set<NodeId> departed_;
};

}  // namespace eddy::ring
