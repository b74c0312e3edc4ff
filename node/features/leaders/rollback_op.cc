#include "node/features/leaders/rollback_op.h"

#include <chrono>

#include "storage/records/apply.h"

namespace eddy::node {

bool RollbackOp::OnTick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (awaited_.empty()) return false;
  if (epoch_ == 0) epoch_ = context.ring_epoch;
  if (now >= deadline_ || epoch_ != context.ring_epoch) return true;
  if (now < ask_at_) return false;
  // A replica may not be connected yet, or may refuse for a moment.
  ask_at_ = now + std::chrono::milliseconds(200);
  for (const PeerIndex peer : awaited_) {
    if (!context.peers.Reachable(peer)) continue;
    context.Send(peer, wire::ReadRequest{.op = op_,
                                         .key = key_,
                                         .have = std::nullopt,
                                         .budget = context.Left(deadline_),
                                         .as_owner = false,
                                         .epoch = epoch_});
  }
  return false;
}

bool RollbackOp::OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply&& reply) {
  if (reply.error || std::erase(awaited_, from) == 0) return false;
  if (const NodeId id = context.peers.IdOf(from); context.hints.MayHold(id))
    hint_owners_.push_back(id);
  storage::JoinVerb theirs{std::move(reply.record)};
  auto joined = storage::ApplyJoin(&theirs, record_, {});
  if (!joined) return true;
  record_ = *std::move(joined);
  if (!awaited_.empty()) return false;
  const storage::StoreVerb replace{
      .id = op_,
      .key = key_,
      .action = storage::JoinVerb{.record = std::move(record_), .replaces = true},
      .uses_reserve = true};
  // Hints would bring the batch back. Their owners need the new record no less than the old one.
  for (const NodeId owner : hint_owners_) {
    storage::StoreVerb& hint = context.effects.verbs.emplace_back(replace);
    hint.hint_owner = owner;
  }
  context.effects.verbs.push_back(replace);
  results_left_ = hint_owners_.size() + 1;
  return false;
}

bool RollbackOp::OnStore(OpContext& context, storage::StoreResult&& result) {
  if (result.record && !result.hint_owner) context.counters.Add(Count::kRecordsRolledBack);
  return --results_left_ == 0;
}

}  // namespace eddy::node
