// Chooses the node that coordinates a write. A command that depends on the key's value goes to the
// key leader (node/features/leaders/leadership.h), and so does every write to a colocated database.
// Any other put goes to a replica (node/routing/coordinator_choice.h). A write waits here during a
// handover, and when sending it would reorder its connection's writes
// (node/features/leaders/write_lanes.h). Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/status.h"
#include "node/features/leaders/command_ids.h"
#include "node/features/leaders/confirmations.h"
#include "node/features/leaders/leadership.h"
#include "node/features/leaders/write_lanes.h"
#include "node/operation.h"
#include "node/quorum/recent_requests.h"

namespace eddy::node {

class WriteRouter {
 public:
  // What the node knows of a write's key and bucket.
  struct Target {
    const Placement& placement;
    uint64_t token = 0;
    bool sloppy = false;
    bool linearizable = false;
    bool colocated = false;
    bool logged = false;      // its reads are routed here too, and all its keys share a lane
    bool overwrites = false;  // as in Writes::Overwrites
    bool damaged = false;     // this replica has lost records near the key
    bool no_room = false;     // this node's disk is full
    const RecentWrite* known = nullptr;  // an earlier try of the same request
    // These three are about a bucket with a home (node/features/regions/homes.h).
    bool has_home = false;
    bool runs_here = true;     // this node may coordinate its writes
    bool awaits_home = false;  // its clients' writes wait, even if another node coordinates them
  };

  WriteRouter(const Peers* peers, uint64_t life) : leadership_(peers, life), command_ids_(life) {}

  Leadership& leadership() { return leadership_; }
  const Leadership& leadership() const { return leadership_; }
  Confirmations& confirmations() { return confirmations_; }

  // Returns the coordinator, which may be kSelf. nullopt: the write was answered, or it was moved
  // away and comes back from TakeDue.
  std::optional<PeerIndex> Route(OpContext& context, const Target& target, Origin* origin,
                                 wire::ClientRequest* request, MonotonicTime deadline,
                                 Routing* routing);
  // The node that the write was forwarded to has not done it.
  void Refused(OpContext& context, ParkedWrite&& write, PeerIndex by, wire::ForwardReply&& reply);
  // Gives a write that is about to be forwarded its id, unless it has one.
  void Identify(PeerIndex to, const Target& target, const wire::ClientRequest& request,
                Origin* origin, Routing* routing);
  // The write's leader has failed. `may_be_done`: the first try may have taken effect.
  void Resend(OpContext& context, ParkedWrite&& write, bool may_be_done);
  // The leader of a read has failed.
  void Reroute(OpContext& context, ParkedWrite&& read) { Park(context, std::move(read), {}); }
  // This node runs a client's request as the leader of a log, and may be deposed meanwhile.
  void Keep(const Origin& origin, const wire::ClientRequest& request, MonotonicTime deadline) {
    kept_.insert_or_assign(origin.position.serial, Kept{request, deadline});
  }
  // True: the reply says that this has happened, or leaves the outcome open (AwaitsDecision), and
  // the request is routed again instead.
  bool RoutesAgain(OpContext& context, const Origin& origin, const wire::ClientReply& reply);
  // Whether an earlier request of its connection is being routed again, so this one must not run.
  bool WouldOvertake(const Origin& origin) const;
  // Every answer has to be reported here.
  void Answered(const Origin& origin, const wire::ClientReply& reply);
  // Whether the forwarder should ask again for the leader, instead of passing this node over.
  bool Redirects(const Origin& origin, const wire::ClientReply& reply) const;

  // The parked writes try again at once.
  void Wake() { lanes_.Wake(); }
  // The connection to the peer was made or lost.
  void Reset(PeerIndex peer);
  // Answers the parked writes whose deadline has passed, and sends the notices that are due.
  void Tick(OpContext& context, std::span<const PeerIndex> members);
  // The writes to route again, in this order. Call it after every event, while has_work().
  std::vector<ParkedWrite> TakeDue(OpContext& context, std::span<const PeerIndex> members);
  bool has_work() const { return lanes_.has_due() || leadership_.handing_over(); }
  size_t parked() const { return lanes_.parked(); }

 private:
  struct Kept {
    wire::ClientRequest request;
    MonotonicTime deadline;
  };

  std::optional<PeerIndex> AcceptForwarded(OpContext& context, const Target& target,
                                           const Origin& origin, const Routing& routing,
                                           bool needs_leader);
  std::optional<PeerIndex> ChooseLeader(const Target& target, Routing* routing) const;
  std::optional<PeerIndex> Choose(OpContext& context, const Target& target,
                                  const wire::ClientRequest& request, bool needs_leader,
                                  Routing* routing) const;
  void Park(OpContext& context, ParkedWrite&& write, Duration rest);
  void Close(const wire::CommandId& command, size_t reply_bytes);
  bool IsAbandoned(const Origin& forwarded) const;

  Leadership leadership_;
  WriteLanes lanes_;
  CommandIds command_ids_;
  Confirmations confirmations_;
  // By forwarder, the greatest round of which a command was sent back to be routed again. The rest
  // of that round is sent back too, so that no command overtakes the first one.
  std::map<PeerIndex, uint64_t> redirected_;
  std::map<PeerIndex, uint64_t> serials_at_reset_;  // of the last change of its connection
  std::map<uint64_t, Kept> kept_;                   // by LanePosition::serial
};

}  // namespace eddy::node
