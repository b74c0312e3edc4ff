// How a node reacts to hung peers, to its own stalls, and to its own crash.
#include <utility>
#include <variant>

#include "node/core.h"
#include "storage/records/key.h"

namespace eddy::node {

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::FailureNotice& notice) {
  // The sender has done without this node.
  if (notice.kind == wire::FailureNotice::Kind::kHung && notice.node == id()) {
    NoteMissedBy(context.now.monotonic, from);
    return lease.EndRounds();
  }
  if (notice.kind == wire::FailureNotice::Kind::kPong) {
    links.NotePong(context.now.monotonic, from);
  } else if (notice.kind == wire::FailureNotice::Kind::kPing &&
             notice.op != wire::FailureNotice::kRoutinePing) {
    links.NoteComplaint(context.now.monotonic, from);
  }
  hangs.Receive(context, from, notice);
  resender_.Receive(context, notice);
}

void Node::Core::TickHangs(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  NoticeStall(now);
  stalled_from_ = now + HangDetector::kHungAfter - 2 * kIdleTickPeriod;
  for (const PeerIndex peer : hangs.Tick(context, topology.neighbours())) {
    counters.Add(Count::kHungPeers);
    peers.NoteHung(peer);
    peers.NoteReplaced(peer, now);
    operations_.OnPeerDown(context, peer);
    commands_.blocking().LeaderFailed(context, peer);
    regions_.PeerDown(context, peer);
  }
}

void Node::Core::Retake(MonotonicTime now) {
  stalled_from_ = MonotonicTime::max();
  router.leadership().Retake(now);
}

bool Node::Core::AsksForVote(const wire::PeerMessage& message) const {
  const auto is_linearizable = [&](std::string_view key) {
    return buckets.Find(storage::BucketIn(key)).one_order();
  };
  if (const auto* read = std::get_if<wire::ReadRequest>(&message)) {
    return read->promise || (!read->as_owner && is_linearizable(read->key));
  }
  if (const auto* write = std::get_if<wire::WriteRequest>(&message)) {
    return !write->background && is_linearizable(write->key);
  }
  if (const auto* segment = std::get_if<wire::SegmentRequest>(&message)) {
    if (segment->chunks) return is_linearizable(segment->from);
    return !segment->bucket.empty() && buckets.Find(segment->bucket).one_order();
  }
  return std::holds_alternative<wire::DigestRequest>(message);
}

bool Node::Core::RefusesWhileRecovering(OpContext& context, PeerIndex from,
                                        const wire::PeerMessage& message) {
  const Error starting{Code::kUnavailable, "this node is starting"};
  if (const auto* read = std::get_if<wire::ReadRequest>(&message)) {
    context.Send(from, wire::ReadReply{.op = read->op, .error = starting, .record = {}});
  } else if (const auto* write = std::get_if<wire::WriteRequest>(&message)) {
    // The rollback could undo it.
    if (write->op != 0) context.Send(from, wire::WriteReply{.op = write->op, .error = starting});
  } else if (const auto* digests = std::get_if<wire::DigestRequest>(&message)) {
    context.Send(from, wire::DigestReply{.op = digests->op, .digests = {}});
  } else if (const auto* segment = std::get_if<wire::SegmentRequest>(&message)) {
    context.Send(from,
                 wire::SegmentReply{.op = segment->op, .error = starting, .rows = {}, .next = {}});
  } else if (const auto* outcome = std::get_if<wire::OutcomeRequest>(&message)) {
    context.Send(from, wire::OutcomeReply{.op = outcome->op});
  } else {
    // The sender asks again; an answer could let it remove what the rollback needs.
    return std::holds_alternative<wire::SweepRequest>(message) ||
           std::holds_alternative<wire::QuietRequest>(message);
  }
  return true;
}

void Node::Core::FollowReadiness() {
  if (leases_.confirmed() && !std::exchange(started_, true)) background.Begin();
  background.Pause(recovery_.active());
  regions_.Pause(!started_ || recovery_.active());
  UpdateStanding();
}

}  // namespace eddy::node
