// The steps that a request takes on each of the three paths (node/request_router.h), between its
// placement and its operation. A step that returns false has answered, forwarded or parked the
// request, which must not be used afterwards. Part of the node, on its thread.
#pragma once

#include <cstdint>

#include "node/features/leaders/resender.h"
#include "node/features/leaders/write_router.h"
#include "node/features/regions/homes.h"
#include "node/quorum/lease_keeper.h"
#include "node/quorum/writes.h"
#include "node/routing/routing_state.h"
#include "node/services.h"
#include "ring/token.h"

namespace eddy::node {

// A request that has passed the common checks, with the place of its key. Lives for one call.
struct PlacedRequest {
  Origin& origin;
  wire::ClientRequest& request;
  Routing& routing;
  const BucketProperties& bucket;
  const Placement& placement;
  const Quorum& quorum;
  ring::Token token;
  Duration wait;  // how long it may take
  MonotonicTime deadline;
  uint64_t op;         // the id that its operation gets
  RecentWrite* known;  // an earlier try of the same write; null: there is none
  bool was_handed_on;  // another node has coordinated that try
  bool damaged;        // this replica has lost records near the key
  HomeState home;

  // Whether this node has coordinated an earlier try.
  bool IsRetry() const { return known != nullptr && !was_handed_on; }
};

class RequestSteps {
 public:
  // Borrows all arguments.
  RequestSteps(const Services& services, Writes* writes, const Resender* resender,
               LeaseKeeper* leases)
      : node_(services), writes_(*writes), resender_(*resender), leases_(*leases) {}

  WriteRouter::Target TargetOf(const PlacedRequest& placed) const;
  // Chooses the coordinator of a write, or of a read that needs the leader. True: it is this node.
  bool CoordinatesHere(OpContext& context, PlacedRequest& placed,
                       const WriteRouter::Target& target);
  // `coordinator`: as for a ForwardOp.
  void Forward(OpContext& context, PlacedRequest& placed, PeerIndex coordinator);
  // Gives a write the id by which a new leader would recognise it, if it can be sent again.
  void Identify(OpContext& context, PlacedRequest& write, const WriteRouter::Target& target,
                PeerIndex coordinator) const;

  // Takes the bucket's name and the key out of the request. One of the next two steps must follow.
  Coordination CoordinationOf(const OpContext& context, PlacedRequest& placed) const;
  // Decodes the client's session.
  static bool AcceptsRead(OpContext& context, PlacedRequest& read, Coordination* coordination);
  // Likewise. Also answers a retry from the earlier try, and refuses a write to a closed bucket.
  bool AcceptsWrite(OpContext& context, PlacedRequest& write, Coordination* coordination);

 private:
  // True: the earlier try answers the retry.
  bool RecogniseRetry(OpContext& context, Coordination* retry, RecentWrite* recent);

  const Services node_;
  Writes& writes_;
  const Resender& resender_;
  LeaseKeeper& leases_;
};

}  // namespace eddy::node
