#include "node/features/leaders/resender.h"

#include <utility>
#include <variant>

#include "node/features/leaders/hang_detector.h"
#include "node/features/leaders/write_router.h"
#include "ring/token.h"
#include "wire/bodies/shared_request_id.h"

namespace eddy::node {

bool Resender::Covers(const Origin& origin, const wire::ClientRequest& request,
                      const BucketProperties& bucket, const Quorum& quorum) const {
  // A client that gives its requests ids resends them itself. Over HTTP that helps only where the
  // key records the ids.
  const bool has_own_id = !request.id.IsNone() && !origin.waits_since &&
                          (bucket.one_order() || !wire::IsShared(request.id));
  if (has_own_id || !origin.has_client() || !request.seen.empty()) {
    return false;
  }
  if (!std::holds_alternative<wire::EditAction>(request.action)) {
    // Only Redis clients need no context in the reply. Plain writes to spread buckets stay as cheap
    // as they are.
    const bool has_leader = bucket.one_order() || request.bucket.starts_with(ring::kTogetherPrefix);
    if (request.connection == 0 || !has_leader) return false;
  }
  // The leader stores a command with an id only after another node has it, which w = 1 must not
  // wait for. A leader of version 0.6 takes it back instead, which needs its journal on disk.
  return bucket.one_order() ||
         (quorum.w >= 2 &&
          bucket.durability.value_or(node_.options.durability) != storage::Durability::kMemory);
}

void Resender::TakeInbox(OpContext& context) {
  Inbox& inbox = context.inbox;
  while (inbox.HasResends()) {
    for (LostWrite& lost : std::exchange(inbox.lost, {})) Recover(context, std::move(lost));
    for (wire::PeerMessage& message : std::exchange(inbox.to_self, {})) {
      if (auto* const request = std::get_if<wire::OutcomeRequest>(&message)) {
        Receive(context, kSelf, std::move(*request));
      } else {
        Receive(context, kSelf, std::get<wire::OutcomeReply>(std::move(message)));
      }
    }
  }
}

void Resender::Recover(OpContext& context, LostWrite&& lost) {
  const wire::ClientRequest& request = lost.write.request;
  const BucketProperties& bucket = node_.buckets.Find(request.bucket);
  if (bucket.one_order()) return context.router.Resend(context, std::move(lost.write), true);
  const Topology& topology = node_.topology;
  if (!topology.IsKnown(lost.leader)) {
    return AnswerError(context, lost.write.origin, LeaderFailed(), 0, 0);
  }
  const ring::Token token = ring::TokenOf(request.bucket, request.key);
  // The batch may have reached only a former replica, so nothing may be revoked. The leader may
  // have heard of the change later than this node.
  Tick(context.now.monotonic);
  if (moves_.HasChangedSince(topology.layout().PartitionOf(token),
                             lost.sent_at - node_.options.deadline_default)) {
    lost.write.routing.leader_life = 0;
  }
  const auto placed =
      topology.PlaceIn(topology.RegionOf(lost.leader), token, bucket, request.quorum);
  Operations& operations = node_.operations;
  if (!placed || operations.full()) {
    return AnswerError(context, lost.write.origin, LeaderFailed(), 0, 0);
  }
  const uint64_t op = operations.NextId();
  auto& made = operations.Make<OutcomeOp>(op, std::move(lost), topology.RegionOf(lost.leader));
  operations.Settle(op, made, made.Begin(context, placed->placement, placed->quorum));
}

void Resender::Receive(OpContext& context, PeerIndex from, wire::OutcomeRequest&& request) {
  Operations& operations = node_.operations;
  if (operations.full()) return context.counters.Add(Count::kRefusedBusy);
  // The batch may have reached only a new replica, which the sender does not know to ask. Without
  // the leader's life, nothing is revoked.
  if (request.epoch < node_.view.layouts->table().target_epoch()) request.life = 0;
  const uint64_t op = operations.NextId();
  auto& made = operations.Make<ServedOutcome>(op, from, std::move(request));
  operations.Settle(op, made, made.Begin(context));
}

void Resender::Receive(OpContext& context, PeerIndex from, wire::OutcomeReply&& reply) {
  node_.operations.With<OutcomeOp>(
      reply.op, [&](OutcomeOp& op) { return op.OnOutcomeReply(context, from, std::move(reply)); });
}

void Resender::Receive(OpContext& context, const wire::FailureNotice& notice) {
  using Kind = wire::FailureNotice::Kind;
  const auto peer = context.peers.Find(notice.node);
  if (!peer || notice.kind < Kind::kHung || notice.kind == Kind::kBusy) return;
  const bool is_news = context.peers.NoteReplaced(*peer, context.now.monotonic);
  // The sender may make this node the leader, whose reads must not overtake the news.
  if (is_news && notice.kind != Kind::kReplaced && *peer != kSelf &&
      context.peers.Connected(*peer)) {
    TellOfFailure(context, node_.topology.others(), Kind::kReplaced, *peer);
  }
}

void Resender::PeerDown(OpContext& context, PeerIndex peer) {
  if (node_.topology.IsMember(peer)) {
    TellOfFailure(context, node_.topology.others(), wire::FailureNotice::Kind::kLost, peer);
  }
}

}  // namespace eddy::node
