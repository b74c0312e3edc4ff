// A request that another node coordinates (Dynamo, section 5): a replica of its key or, when none
// can be reached, a fallback node. A read that is refused goes to the next candidate. A read whose
// replica says nothing for a while is handed to one more, and the first answer counts. A write goes
// to the one node that the router has chosen (node/features/leaders/write_router.h), and back to
// the router if it is refused. A write whose replica has failed may have taken effect, so it is
// tried elsewhere only if it has an id (node/features/leaders/resender.h).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "node/operation.h"
#include "node/routing/routing_state.h"

namespace eddy::node {

Error NoReplicaReachable();
Error LeaderFailed();
// For a resent blocking command that meets an earlier try at its leader. It is sent once more.
Error EarlierTryIsInTheWay();
bool MayTry(const OpContext& context, PeerIndex member, std::span<const PeerIndex> excluded);

// The other nodes that could coordinate a request: the replicas that reads use, those that newer
// layouts add, then fallback nodes if those may act.
class Candidates {
 public:
  struct Choice {
    // The first of the preference list, except for those that usually take longer than another one
    // (base/answer_time.h).
    std::optional<PeerIndex> best;
    // One that was passed over and may be well again. A read goes to it as well, a write alone.
    std::optional<PeerIndex> test = {};
  };

  Candidates(const Placement& placement, bool sloppy);

  Choice Choose(OpContext& context, Work work, std::span<const PeerIndex> excluded) const;
  std::span<const PeerIndex> all() const { return {members_.begin(), members_.size()}; }
  std::span<const PeerIndex> readers() const { return all().first(readers_); }

 private:
  InlineVector<PeerIndex, Placement::kPlacesMax + ring::kWalkMax> members_;
  size_t readers_ = 0;
};

class ForwardOp {
 public:
  // `coordinator`: of a write, where it goes. Of a read, the one node that is to serve it as long
  // as that can be reached; kSelf: any.
  ForwardOp(uint64_t op, const Origin& origin, wire::ClientRequest&& request,
            MonotonicTime deadline, const Placement& placement, bool sloppy, PeerIndex coordinator,
            Routing&& routing = {});

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context);
  bool OnForwardReply(OpContext& context, PeerIndex from, wire::ForwardReply&& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

 private:
  struct Try {
    MonotonicTime at;
    bool answered = false;
  };

  Work work() const { return request_.IsWrite() ? Work::kForwardedWrite : Work::kForwardedRead; }
  // Null if the request was not handed to that node.
  Try* TryAt(PeerIndex peer);
  // How long a replica that coordinates may say nothing: it has its own to wait for.
  Duration Patience(const OpContext& context) const;
  static Duration LeastPatience(const OpContext& context);

  // The router has chosen its coordinator: it is a write, or a read that needs the leader.
  bool IsRouted() const { return request_.IsWrite() || routing_.passed_over.has_value(); }
  bool TryNext(OpContext& context);
  void Hand(OpContext& context, PeerIndex to);
  void SendTo(OpContext& context, PeerIndex to) const;
  bool OthersAreLeft(const OpContext& context) const;
  // False: it is too late for that, or the bucket has no home.
  bool AwaitHome(OpContext& context);
  bool GiveUp(OpContext& context, Error error);
  // Its client has its answer. Who has not answered yet may do so, since how long it takes says
  // whom to ask the next time.
  bool Over();

  uint64_t op_;
  Origin origin_;
  wire::ClientRequest request_;
  MonotonicTime deadline_;
  Candidates candidates_;
  PeerIndex coordinator_;
  Routing routing_;
  bool linearizable_;
  bool leaves_failed_store_ = false;  // it goes elsewhere if its coordinator's store fails
  // In step with each other. The last one is asked now, and of a read the others still.
  InlineVector<PeerIndex, Placement::kPlacesMax + ring::kWalkMax> tried_;
  std::vector<Try> tries_;
  bool patient_ = true;  // the last of them is not late yet
  bool queued_ = false;  // a replica has said that the read waits for memory
  bool over_ = false;    // its client has its answer
};

}  // namespace eddy::node
