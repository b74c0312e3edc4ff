#include "node/readiness.h"

#include <variant>

#include "storage/records/key.h"

namespace eddy::node {

namespace {

// Whether the message carries records of its sender, or says something about them or its disk.
bool RestsOnRecords(const wire::PeerMessage& message) {
  if (const auto* read = std::get_if<wire::ReadReply>(&message)) return !read->error;
  if (const auto* write = std::get_if<wire::WriteReply>(&message)) return !write->error;
  if (const auto* page = std::get_if<wire::SegmentReply>(&message)) return !page->error;
  if (const auto* forward = std::get_if<wire::ForwardReply>(&message)) {
    return !forward->reply.error && !forward->redirected;
  }
  if (const auto* digests = std::get_if<wire::DigestReply>(&message)) {
    return !digests->digests.empty();
  }
  return std::holds_alternative<wire::WriteRequest>(message) ||
         std::holds_alternative<wire::Parcel>(message) ||
         std::holds_alternative<wire::LeaseAnnouncement>(message) ||
         std::holds_alternative<wire::LeaseAnswer>(message) ||
         std::holds_alternative<wire::QuietRequest>(message) ||
         std::holds_alternative<wire::QuietReply>(message);
}

// Whether a node that is behind stores nothing because of this message. It refuses these requests.
bool LeavesNoTrace(const wire::PeerMessage& message) {
  return std::holds_alternative<wire::RemovalNotice>(message) ||
         std::holds_alternative<wire::LeaderNotice>(message) ||
         std::holds_alternative<wire::ForwardRequest>(message) ||
         std::holds_alternative<wire::TreeRequest>(message);
}

}  // namespace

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
  if (rounds_.is_behind()) *reason = rounds_.reason();
  return leases_.confirmed() && !has_missed_removal();
}

bool Readiness::RefusesForOldDisk(OpContext& context, PeerIndex from,
                                  const wire::PeerMessage& message) const {
  if (rounds_.IsBehind(from) && RestsOnRecords(message)) {
    if (const auto* write = std::get_if<wire::WriteRequest>(&message); write && write->op != 0) {
      const Error outdated{Code::kUnavailable, "the sender runs on an old disk"};
      context.Send(from, wire::WriteReply{.op = write->op, .error = outdated});
    }
    return true;
  }
  if (!rounds_.is_behind()) return false;
  return RefusesWhileRecovering(context, from, message) ||
         std::holds_alternative<wire::Parcel>(message) ||
         (rounds_.IsAhead(from) && !LeavesNoTrace(message));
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
    if (write->op != 0) context.Send(from, wire::WriteReply{.op = write->op, .error = starting});
  } else if (const auto* digests = std::get_if<wire::DigestRequest>(&message)) {
    context.Send(from, wire::DigestReply{.op = digests->op, .digests = {}});
  } else if (const auto* segment = std::get_if<wire::SegmentRequest>(&message)) {
    context.Send(from,
                 wire::SegmentReply{.op = segment->op, .error = starting, .rows = {}, .next = {}});
  } else if (const auto* outcome = std::get_if<wire::OutcomeRequest>(&message)) {
    context.Send(from, wire::OutcomeReply{.op = outcome->op});
  } else {
    // The sender asks again; an answer could let it remove a tombstone too early.
    return std::holds_alternative<wire::SweepRequest>(message) ||
           std::holds_alternative<wire::QuietRequest>(message);
  }
  return true;
}

}  // namespace eddy::node
