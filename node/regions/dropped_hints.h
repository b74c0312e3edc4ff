// Holds back the lag of one region after the notes of hints were dropped. The comparison that
// follows an overflow covers only this node's partitions, so just their coordinators can still tell
// when those writes have arrived. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "base/time.h"
#include "node/peers.h"

namespace eddy::node {

class DroppedHints {
 public:
  // `arrived_until`: the bound when the notes were dropped; nullopt is unknown.
  void Add(MonotonicTime now, const std::vector<PeerIndex>& coordinators,
           std::optional<MonotonicTime> arrived_until) {
    if (dropped_at_.empty()) held_at_ = arrived_until;
    for (const PeerIndex coordinator : coordinators) dropped_at_[coordinator] = now;
  }

  // All writes that the node has noted before that time have arrived.
  void NoteProgress(PeerIndex coordinator, MonotonicTime arrived_until) {
    const auto found = dropped_at_.find(coordinator);
    if (found != dropped_at_.end() && arrived_until > found->second) dropped_at_.erase(found);
  }

  template <class Predicate>
  void ForgetIf(Predicate has_left) {
    std::erase_if(dropped_at_, [&](const auto& each) { return has_left(each.first); });
  }

  // Lowers a bound that holds for the notes that were kept or compared.
  std::optional<MonotonicTime> HoldBack(std::optional<MonotonicTime> arrived_until) const {
    return dropped_at_.empty() ? arrived_until : std::min(arrived_until, held_at_);
  }

 private:
  std::map<PeerIndex, MonotonicTime> dropped_at_;  // by coordinator
  std::optional<MonotonicTime> held_at_;
};

}  // namespace eddy::node
