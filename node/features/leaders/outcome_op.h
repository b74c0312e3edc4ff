// Finds out what has become of a command in an eventually consistent bucket after its leader has
// failed, by asking the key's other replicas and its fallback nodes for its receipt
// (node/features/leaders/receipts.h).
//
//   enough of them have stored the batch, and it is durable on W nodes ──▶ its reply is the answer
//   none has seen it, and the leader has closed its connection to all  ──▶ it is sent again
//   anything else                                                      ──▶ the outcome is unknown
//
// In the second case no disk has the command, because a leader stores it only after another node
// has received it (node/quorum/put_op.h). A leader of version 0.6 stores it first. So until the
// upgrade is finished, each replica also revokes the leader's unreplicated batches on its disk, and
// such a leader takes them back when it starts again.
//
// A receipt counts only if the batch arrived before any node reported the leader as lost. A later
// batch may have been missed by the successor, which could have popped the same job.
//
// A connection that is closed delivers nothing more, and a leader that is still alive does not send
// the batch over a new one. A leader that hangs, or whose machine has lost power, closes nothing
// and could still send its batch, so a command without a receipt then has an unknown outcome.
//
// With w_regions, a recorded reply waits until the lag shows that the write has arrived.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "node/features/leaders/receipts.h"
#include "node/inbox.h"
#include "node/operation.h"

namespace eddy::node {

// Runs on the client's node.
class OutcomeOp {
 public:
  // `region`: the leader's.
  OutcomeOp(uint64_t op, LostWrite&& lost, ring::RegionId region)
      : op_(op), lost_(std::move(lost)), region_(region) {}

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context, const Placement& placement, const Quorum& quorum);
  bool OnOutcomeReply(OpContext& context, PeerIndex from, wire::OutcomeReply&& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

 private:
  using Finding = wire::OutcomeReply::Finding;
  struct Witness {
    PeerIndex peer;
    bool is_asked = false;
    Finding finding = Finding::kUnknown;
  };

  void Ask(OpContext& context, Witness* witness) const;
  bool MayChange(const OpContext& context, const Witness& witness) const;
  bool Progress(OpContext& context);
  void AnswerRecovered(OpContext& context);

  uint64_t op_;
  LostWrite lost_;
  ring::RegionId region_;
  ring::RegionMask other_regions_ = 0;
  MonotonicTime begun_at_;
  wire::OutcomeRequest request_;
  std::vector<Witness> witnesses_;
  // So many replicas must have stored the batch before a successor could read from them, so that
  // every read of the successor has seen it.
  size_t stored_min_ = 0;
  wire::ClientReply reply_;
};

// Runs on a replica that has a receipt to copy, or a life to revoke.
class ServedOutcome {
 public:
  ServedOutcome(uint64_t op, PeerIndex from, wire::OutcomeRequest&& request)
      : op_(op), from_(from), request_(std::move(request)) {}

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context);
  bool OnStore(OpContext& context, storage::StoreResult&& result);
  bool OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

 private:
  using Finding = wire::OutcomeReply::Finding;

  bool Revoke(OpContext& context, PeerIndex leader);
  bool CopyNext(OpContext& context);
  bool Copied(OpContext& context, PeerIndex peer, bool durable);
  bool Reply(OpContext& context, Finding finding);

  uint64_t op_;
  PeerIndex from_;
  wire::OutcomeRequest request_;
  MonotonicTime deadline_;
  MonotonicTime revoked_at_;
  Duration complete_for_{};
  Receipts::Found found_;                   // no keys: it revokes
  std::vector<wire::KeyedRecord> records_;  // of the keys that were read so far
  size_t bytes_ = 0;
  std::vector<PeerIndex> copying_to_;
  size_t copies_ = 1;
};

}  // namespace eddy::node
