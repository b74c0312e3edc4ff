// Makes the failure of a key leader invisible to this node's clients. A command that is forwarded
// gets an id. If its leader fails before it answers, the command takes effect once:
//
//   linearizable bucket   it is sent again; the key has recorded its outcome
//   eventual bucket       the other replicas are asked first (node/features/leaders/outcome_op.h)
//
// Part of the node, on its thread.
//
// A Redis client has no request ids, and job libraries treat an error as a failed job. In a
// linearizable bucket, a transaction records its reply in its first key: tentatively with the lock,
// and permanently when it commits. The client's node also resends a command once if its leader
// answers that the outcome is unknown, which happens when another node takes over the key during
// the vote.
//
// A resent command is recorded even if it changes nothing, because the first try may still reach a
// slow leader. So is a blocking pop that finds nothing. An unrecorded command has an unknown
// outcome once the key has recorded a later one of its connection.
//
// Limits:
//   - Within two seconds of any new layout, or the key's release, a command without a receipt has
//     an unknown outcome, because a former replica may have its batch.
//   - Eventually consistent buckets with w = 1 or durability = "memory" resend nothing.
//   - Without a replicated log, a reply above 256 KiB, or above 16 KiB in a linearizable bucket, is
//     not recorded. If its command took effect, the outcome is unknown.
//   - Without a replicated log, messages that a script publishes are lost if its leader dies or
//     is cut off before it has answered.
#pragma once

#include "node/features/leaders/recent_moves.h"
#include "node/inbox.h"
#include "node/services.h"

namespace eddy::node {

class Resender {
 public:
  explicit Resender(const Services& services) : node_(services) {}

  // Whether a write that this node is about to forward is to get an id.
  bool Covers(const Origin& origin, const wire::ClientRequest& request,
              const BucketProperties& bucket, const Quorum& quorum) const;

  // Takes what operations have left in the inbox for it.
  void TakeInbox(OpContext& context);
  void Receive(OpContext& context, PeerIndex from, wire::OutcomeRequest&& request);
  void Receive(OpContext& context, PeerIndex from, wire::OutcomeReply&& reply);
  void Receive(OpContext& context, const wire::FailureNotice& notice);
  // Call it before anything is sent to another leader of that peer's keys.
  void PeerDown(OpContext& context, PeerIndex peer);
  void Tick(MonotonicTime now) { moves_.Follow(now, node_.topology); }

 private:
  void Recover(OpContext& context, LostWrite&& lost);

  const Services node_;
  RecentMoves moves_;
};

}  // namespace eddy::node
