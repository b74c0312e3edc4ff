// Waits until nothing of what was under way, when somebody asked, is under way any more, anywhere
// (node/tombstones/reaper.h says who asks, and why). Each member lets the operations end that it
// had when it was asked, and then tells every other member that it has passed. Connections keep
// their order, so whoever has passed itself and has heard that of all others knows: every message
// that was sent for an older operation has arrived here, or never will.
//
// All askers share that message, and a member pauses between two of them, so what it sends does not
// grow with the number of askers. A member also confirms the fence's round durably before it
// passes, and stores that all have before it answers (node/tombstones/removal_rounds.h).
//
// One fence for each asker at a time; the latest counts. What does not come to an end in time is
// dropped without an answer. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/operation.h"
#include "node/routing/topology.h"
#include "node/tombstones/removal_rounds.h"

namespace eddy::node {

class Fences {
 public:
  static constexpr size_t kFencesMax = ring::kMembersMax;

  // `asker`: kSelf, or the member that asked. The request names the only live layout.
  // `under_way`: the operations to wait for.
  void Begin(MonotonicTime now, PeerIndex asker, const wire::QuietRequest& request,
             std::vector<uint64_t> under_way);
  // An operation carries on what another one had, which ends: whoever waits for that waits for it.
  void Succeed(uint64_t before, uint64_t after);
  // That member has passed.
  void Passed(MonotonicTime now, PeerIndex asker, uint64_t id, PeerIndex by);

  struct Answer {
    PeerIndex to;
    wire::QuietRequest request;
  };
  // Tells the others where this node has passed. Those that have all been passed, once each;
  // `lives` says whether an operation is under way still.
  template <class Lives>
  std::vector<Answer> Tick(OpContext& context, const Topology& topology, RemovalRounds* rounds,
                           Lives lives) {
    for (auto& [asker, fence] : fences_) {
      std::erase_if(fence.under_way, [&](uint64_t op) { return !lives(op); });
    }
    return Advance(context, topology, rounds);
  }
  size_t size() const { return fences_.size(); }

 private:
  static constexpr Duration kFenceMax = std::chrono::seconds(15);

  struct Fence {
    uint64_t id = 0;
    // None: it was not asked for yet, and others have passed it.
    std::optional<wire::QuietRequest> request;
    std::vector<uint64_t> under_way;
    bool told = false;
    std::set<PeerIndex> passed;
    MonotonicTime give_up_at;
  };

  // Null: it is older than one that is known, or there are too many.
  Fence* Find(MonotonicTime now, PeerIndex asker, uint64_t id);
  std::vector<Answer> Advance(OpContext& context, const Topology& topology, RemovalRounds* rounds);
  // Tells the others of the fences that this node can pass, unless it has done so too recently.
  void Pass(OpContext& context, const Topology& topology, RemovalRounds* rounds);

  std::map<PeerIndex, Fence> fences_;
  std::optional<MonotonicTime> passed_at_;  // the last shared one
};

}  // namespace eddy::node
