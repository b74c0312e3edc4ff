// Opens a key of a linearizable bucket for this node's next changes: sees to it that the node leads
// the key (model/record/round.h), and learns the last change that a majority knew of.
//
//   Begin ── this store ── led already ───────────────────────────────────────────────▶ opened
//                 └── promises a new round ── all other owners are asked to as well
//                         ▲                       │
//                         │                       ├── w of each live layout promise ──▶ opened
//                         └── after a while ◀─────┴── somebody has promised a greater one
//
// A silent owner may never answer. So those that have refused, or could not be reached, are asked
// again after a while, in a greater round if they need one.
//
// Nothing was changed where it fails.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "model/record/record.h"
#include "model/record/round.h"
#include "node/operation.h"

namespace eddy::node {

class ElectOp {
 public:
  // This node is an owner of the key. `proposer`: a fresh dot. `greater_than`: the number of a
  // round that some owner has promised; 0: none is known, and this node may go on with its own.
  ElectOp(Coordination coordination, const lattice::Dot& proposer, lattice::History history,
          uint64_t greater_than, uint64_t round_floor)
      : coordination_(std::move(coordination)),
        round_{0, proposer},
        history_(history),
        round_floor_(round_floor),
        refused_(greater_than) {}

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context);
  bool OnStore(OpContext& context, storage::StoreResult result);
  bool OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  uint64_t epoch() const { return coordination_.epoch; }
  uint64_t id() const { return coordination_.op; }

 private:
  const Placement& placement() const { return coordination_.placement; }
  // Except those that have promised, or whose answer is awaited.
  void AskAll(OpContext& context);
  bool AnswersEarlierTry(const wire::ReadReply& reply) const;
  // What an owner holds. False: it has not promised.
  bool Take(std::string record);
  bool Progress(OpContext& context);
  bool Fail(OpContext& context, std::string text);

  Coordination coordination_;
  lattice::Round round_;
  const lattice::History history_;
  const uint64_t round_floor_;  // as in ActorLease

  PlaceMask asked_ = 0;
  PlaceMask promised_ = 0;
  std::string own_;  // what is here, with the promise
  uint64_t remembered_since_ = 0;
  std::string latest_;    // of those that have promised
  uint64_t refused_ = 0;  // the greatest number that stood in the way
  uint32_t tries_ = 0;
  std::optional<MonotonicTime> again_at_;
  Duration patience_ = std::chrono::milliseconds(400);  // with silent owners
  MonotonicTime patient_until_;
};

}  // namespace eddy::node
