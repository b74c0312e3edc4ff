#include "node/readiness.h"

#include <variant>

#include "storage/records/key.h"

namespace eddy::node {

bool Readiness::Ready(std::string_view* reason) const {
  if (!exclusion_.empty()) {
    *reason = exclusion_;
    return false;
  }
  if (!view_.member) {
    *reason = view_.awaits;
    return false;
  }
  if (!leases_.confirmed()) *reason = "waiting for the other members to confirm its lease";
  if (recovery_.active()) *reason = "asking the other replicas about its last writes";
  return leases_.confirmed() && !recovery_.active();
}

bool Readiness::AsksForVote(const wire::PeerMessage& message) const {
  const auto is_linearizable = [&](std::string_view key) {
    return buckets_.Find(storage::BucketIn(key)).one_order();
  };
  if (const auto* read = std::get_if<wire::ReadRequest>(&message)) {
    return read->promise || (!read->as_owner && is_linearizable(read->key));
  }
  if (const auto* write = std::get_if<wire::WriteRequest>(&message)) {
    return !write->background && is_linearizable(write->key);
  }
  if (const auto* segment = std::get_if<wire::SegmentRequest>(&message)) {
    if (segment->chunks) return is_linearizable(segment->from);
    return !segment->bucket.empty() && buckets_.Find(segment->bucket).one_order();
  }
  return std::holds_alternative<wire::DigestRequest>(message);
}

bool Readiness::RefusesWhileRecovering(OpContext& context, PeerIndex from,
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

}  // namespace eddy::node
