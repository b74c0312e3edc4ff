// The entrance for every request: from a client, from a node that forwards it, or from this node
// itself. It checks the request, finds the key's replicas on the ring, and chooses one of three
// paths:
//
//   QuorumPath  a plain GET, PUT or DELETE: the Dynamo    node/quorum_path.h
//   LeaderPath  a command, or a linearizable write        node/features/leaders/leader_path.h
//   LogPath     any request of a logged database          node/features/log/log_path.h
//
// Part of the node, on its thread.
#pragma once

#include "node/background.h"
#include "node/features/leaders/leader_path.h"
#include "node/features/log/log_path.h"
#include "node/features/regions/regions.h"
#include "node/quorum_path.h"
#include "node/readiness.h"
#include "node/request_steps.h"

namespace eddy::node {

class RequestRouter {
 public:
  // All of them outlive the router.
  struct Parts {
    const Readiness& readiness;
    Writes& writes;
    const Resender& resender;
    LeaseKeeper& leases;
    Commands& commands;
    Regions& regions;
    Background& background;
  };

  RequestRouter(const Services& services, const Parts& parts);

  // The request is answered exactly once, now or later. `origin` and `routing` are used up.
  void Route(OpContext& context, Origin* origin, wire::ClientRequest&& request, Routing* routing);
  // As Router::List.
  void List(OpContext& context, const Origin& origin, wire::ClientRequest&& request);
  MoveHolds& moves() { return log_path_.moves(); }
  // As in Node.
  void NoteLoad(bool is_loaded) { is_loaded_ = is_loaded; }
  bool is_loaded() const { return is_loaded_; }

 private:
  // What can be refused without knowing where the key is. Inline, like the next one, because every
  // request would pay for the call.
  [[gnu::always_inline]] inline Status Check(const Origin& origin,
                                             const wire::ClientRequest& request) const;
  // What can be refused once the request is placed.
  [[gnu::always_inline]] inline Status CheckCapacity(OpContext& context,
                                                     const BucketProperties& bucket,
                                                     const wire::ClientRequest& request) const;
  void ListRows(OpContext& context, const Origin& origin, const wire::ClientRequest& request,
                const Topology::Placed& placed, MonotonicTime deadline);
  void BeginCopyCount(OpContext& context, const Origin& origin, const wire::ClientRequest& request);
  void RouteListing(OpContext& context, const Origin& origin, wire::ClientRequest&& request);

  const Services node_;
  const Readiness& readiness_;
  Regions& regions_;
  Background& background_;
  RequestSteps steps_;
  LeaderPath leader_path_;
  LogPath log_path_;
  const QuorumPath quorum_path_;
  bool is_loaded_ = false;
};

}  // namespace eddy::node
