// Makes hints go before comparisons. A replica that returns would compare its Merkle trees at once,
// and read a whole leaf for each write that a hint is about to bring it. So a node with hints tells
// the replica, which then neither begins nor answers a routine comparison. A notice holds for a
// while, and only progress renews it, so a delivery that is stuck delays comparisons only once.
// Part of the node, on its thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "node/operation.h"

namespace eddy::node {

// At the node that holds hints. It announces those of a replica that was unreachable, and not those
// of a slow one, which may keep coming for ever.
class HintAnnouncer {
 public:
  void PeerUp(OpContext& context, PeerIndex peer);
  void Tick(OpContext& context);
  // The owner has stored the hint of this key.
  void NoteDelivered(OpContext& context, PeerIndex owner, const std::string& key);

 private:
  static constexpr Duration kRenewEvery = std::chrono::seconds(1);

  struct Absence {
    bool is_announced = false;  // so it has ended
    uint64_t noted = 0;         // as in HintBook::Notes, at the announcement
    // Hints are delivered in the order of their keys, and a failure begins the pass again.
    std::string farthest_key;
    MonotonicTime renewed_at;
  };

  // False: nothing is left to tell the owner.
  static bool Advance(OpContext& context, PeerIndex owner, Absence* absence);

  std::map<PeerIndex, Absence> absences_;  // of owners in the hint book
};

// At the replica that gets them.
class AwaitedHints {
 public:
  static constexpr Duration kNoticeHoldsFor = std::chrono::seconds(10);

  void Receive(MonotonicTime now, PeerIndex from, const wire::HintNotice& notice);
  void PeerDown(PeerIndex peer) { until_.erase(peer); }
  // Whether a reachable member is delivering hints to this node.
  bool Any(const OpContext& context) const;

 private:
  std::map<PeerIndex, MonotonicTime> until_;
};

}  // namespace eddy::node
