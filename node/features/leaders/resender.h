// Makes the failure of a key leader invisible to this node's clients
// (docs/internals/decisions/resending-commands.md). A command that is forwarded gets an id. If its
// leader fails before it answers, the command takes effect once:
//
//   linearizable bucket   it is sent again; the key has recorded its outcome
//   eventual bucket       the other replicas are asked first (node/features/leaders/outcome_op.h)
//
// Part of the node, on its thread.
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
