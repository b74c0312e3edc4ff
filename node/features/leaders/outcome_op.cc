#include "node/features/leaders/outcome_op.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "node/features/leaders/write_router.h"
#include "node/quorum/batch_write.h"
#include "node/routing/forward_op.h"
#include "storage/features/revoked_rows.h"
#include "storage/identity.h"

namespace eddy::node {

namespace {

// A replica that is still connected to the leader after that has a leader that is alive.
constexpr Duration kClosesWithin = std::chrono::seconds(1);

void PostOutcomeMessage(OpContext& context, PeerIndex to, wire::PeerMessage&& message) {
  if (to == kSelf) {
    context.inbox.to_self.push_back(std::move(message));
  } else {
    context.Send(to, std::move(message));
  }
}

}  // namespace

// --- On the client's node

bool OutcomeOp::Begin(OpContext& context, const Placement& placement, const Quorum& quorum) {
  begun_at_ = context.now.monotonic;
  other_regions_ = placement.other_regions;
  request_ = {.op = op_,
              .command = lost_.write.origin.command.id,
              .leader = context.peers.IdOf(lost_.leader),
              .life = context.peers.HasClosed(lost_.leader) ? lost_.write.routing.leader_life : 0,
              .epoch = placement.epoch};
  for (const PeerIndex peer : placement.replicas) {
    if (peer == lost_.leader) continue;
    witnesses_.push_back({peer});
    request_.replicas.push_back(context.peers.IdOf(peer));
  }
  // While data moves, or machines hold several replicas, only all of them are sure to be a quorum.
  const bool is_simple = placement.write_sets.size() == 1 && placement.shared_machines.empty();
  const size_t survivors = std::max<size_t>(witnesses_.size(), quorum.w);
  request_.copies = is_simple ? quorum.w : static_cast<uint8_t>(survivors);
  stored_min_ = std::max<size_t>(request_.copies, 2) - 1;
  reply_ = {.needed = quorum.w, .answered = quorum.w, .primaries = quorum.w};
  // The leader may have left the batch with any fallback node.
  for (const PeerIndex peer : placement.stand_ins) {
    if (quorum.sloppy && peer != lost_.leader) witnesses_.push_back({peer});
  }
  for (Witness& witness : witnesses_) {
    if (context.peers.Reachable(witness.peer)) Ask(context, &witness);
  }
  return Progress(context);
}

void OutcomeOp::Ask(OpContext& context, Witness* witness) const {
  witness->is_asked = true;
  PostOutcomeMessage(context, witness->peer, request_);
}

bool OutcomeOp::OnOutcomeReply(OpContext& context, PeerIndex from, wire::OutcomeReply&& reply) {
  const auto witness = std::ranges::find(witnesses_, from, &Witness::peer);
  if (witness == witnesses_.end() || !witness->is_asked) return false;
  const bool may_have_forgotten = reply.finding == Finding::kRevoked &&
                                  reply.complete_for <= context.now.monotonic - lost_.sent_at;
  *witness = {.peer = from, .finding = may_have_forgotten ? Finding::kUnknown : reply.finding};
  if (reply.finding == Finding::kStored) reply_.result = std::move(reply.result);
  return Progress(context);
}

bool OutcomeOp::OnPeerDown(OpContext& context, PeerIndex peer) {
  return OnOutcomeReply(context, peer, {});
}

bool OutcomeOp::MayChange(const OpContext& context, const Witness& witness) const {
  const Duration waited = context.now.monotonic - begun_at_;
  const MonotonicTime deadline = begun_at_ + context.options.deadline_default;
  if (context.now.monotonic >= context.DeadlineOf(lost_.write.origin, deadline)) return false;
  return witness.is_asked || witness.finding == Finding::kStoring ||
         (witness.finding == Finding::kConnected && request_.life != 0 && waited < kClosesWithin);
}

bool OutcomeOp::OnTick(OpContext& context) {
  for (Witness& witness : witnesses_) {
    if (!witness.is_asked && MayChange(context, witness)) Ask(context, &witness);
  }
  return Progress(context);
}

bool OutcomeOp::Progress(OpContext& context) {
  const auto count = [&](Finding finding) {
    return static_cast<size_t>(std::ranges::count(witnesses_, finding, &Witness::finding));
  };
  if (count(Finding::kStored) >= stored_min_) {
    AnswerRecovered(context);
  } else if (!witnesses_.empty() && count(Finding::kRevoked) == witnesses_.size()) {
    context.router.Resend(context, std::move(lost_.write), false);
  } else if (std::ranges::any_of(witnesses_,
                                 [&](const Witness& each) { return MayChange(context, each); })) {
    return false;
  } else {
    AnswerError(context, lost_.write.origin, LeaderFailed(), 0, 0);
  }
  return true;
}

void OutcomeOp::AnswerRecovered(OpContext& context) {
  context.counters.Add(Count::kRepliesRecovered);
  Origin& origin = lost_.write.origin;
  if (origin.regions_needed == 0) return Answer(context, origin, std::move(reply_));
  // A receipt does not show that other regions have the write.
  origin.awaited_regions = other_regions_;
  context.inbox.await_regions.push_back({origin, std::move(reply_), region_});
}

// --- On a replica

bool ServedOutcome::Begin(OpContext& context) {
  deadline_ = context.now.monotonic + context.options.deadline_default;
  if (auto found = context.receipts.Find(request_.command)) {
    found_ = *std::move(found);
    return found_.finding == Finding::kStored ? CopyNext(context) : Reply(context, found_.finding);
  }
  const auto leader = context.peers.Find(request_.leader);
  if (leader && *leader != kSelf && context.peers.Connected(*leader))
    return Reply(context, Finding::kConnected);
  if (!leader || request_.life == 0 || !context.peers.HasClosed(*leader)) {
    return Reply(context, Finding::kUnknown);
  }
  return Revoke(context, *leader);
}

bool ServedOutcome::Revoke(OpContext& context, PeerIndex leader) {
  complete_for_ = context.receipts.CompleteFor(
      context.now.monotonic,
      std::max(*context.peers.UpAt(leader), context.receipts.LastGap(request_.leader)));
  if (context.is_upgraded()) return Reply(context, Finding::kRevoked);
  revoked_at_ = context.now.monotonic;
  context.receipts.Revoke(request_.leader, request_.life);
  context.effects.verbs.push_back(
      {.id = op_,
       .key = storage::RevokedRowKey(request_.leader),
       .action = storage::PutMetaVerb{
           .value = storage::RevokedRowValue(request_.leader, request_.life)}});
  return false;
}

bool ServedOutcome::OnStore(OpContext& context, storage::StoreResult&& result) {
  if (!result.record) return Reply(context, Finding::kUnknown);
  if (found_.keys.empty()) {
    complete_for_ += context.now.monotonic - revoked_at_;
    return Reply(context, Finding::kRevoked);
  }
  std::string& key = found_.keys[records_.size()];
  bytes_ += key.size() + result.record->size();
  if (bytes_ > BatchWrite::kMessageBytesMax) return Reply(context, Finding::kUnknown);
  records_.push_back({std::move(key), *std::move(result.record)});
  return CopyNext(context);
}

// The leader may have died before it made the batch durable anywhere else.
bool ServedOutcome::CopyNext(OpContext& context) {
  if (records_.size() < found_.keys.size()) {
    context.effects.verbs.push_back(
        {.id = op_, .key = found_.keys[records_.size()], .action = storage::ReadVerb{}});
    return false;
  }
  for (const NodeId replica : request_.replicas) {
    const auto peer = context.peers.Find(replica);
    if (peer && *peer != kSelf && context.peers.Reachable(*peer)) copying_to_.push_back(*peer);
  }
  wire::WriteRequest write{.op = op_,
                           .key = std::move(records_.front().key),
                           .record = std::move(records_.front().record),
                           .budget = context.options.deadline_default,
                           .hint_for = {},
                           .uses_reserve = true,
                           .epoch = request_.epoch};
  std::move(records_.begin() + 1, records_.end(), std::back_inserter(write.more));
  context.SendAll(copying_to_, std::move(write));
  return copying_to_.empty() && Copied(context, kSelf, false);
}

bool ServedOutcome::OnWriteReply(OpContext& context, PeerIndex from,
                                 const wire::WriteReply& reply) {
  return !copying_to_.empty() && Copied(context, from, !reply.error);
}

bool ServedOutcome::OnPeerDown(OpContext& context, PeerIndex peer) {
  return !copying_to_.empty() && Copied(context, peer, false);
}

bool ServedOutcome::Copied(OpContext& context, PeerIndex peer, bool durable) {
  if (std::erase(copying_to_, peer) > 0 && durable) ++copies_;
  if (copies_ >= request_.copies) return Reply(context, Finding::kStored);
  return copying_to_.empty() && Reply(context, Finding::kUnknown);
}

bool ServedOutcome::OnTick(OpContext& context) { return context.IsPast(deadline_); }

bool ServedOutcome::Reply(OpContext& context, Finding finding) {
  PostOutcomeMessage(
      context, from_,
      wire::OutcomeReply{.op = request_.op,
                         .finding = finding,
                         .complete_for = complete_for_,
                         .result = finding == Finding::kStored ? std::move(found_.reply) : ""});
  return true;
}

}  // namespace eddy::node
