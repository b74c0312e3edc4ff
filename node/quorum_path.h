// The path of a plain GET, PUT or DELETE (Dynamo, section 4.5). If this node is a healthy replica
// of the key, it coordinates the request with a GetOp or a PutOp (node/quorum/). Otherwise it
// forwards the request to a replica. Part of the node, on its thread.
#pragma once

#include "node/features/commands/reads/read_runs.h"
#include "node/features/leaders/leader_path.h"
#include "node/features/regions/regions.h"
#include "node/request_steps.h"

namespace eddy::node {

class QuorumPath {
 public:
  // All of them outlive the path.
  struct Parts {
    Operations& operations;
    RequestSteps& steps;
    Writes& writes;
    LeaderPath& leader_path;
    ReadRuns& read_runs;
    const Regions& regions;
  };

  explicit QuorumPath(const Parts& parts) : parts_(parts) {}

  void Read(OpContext& context, PlacedRequest& read) const;
  // Requires a put, a delete or a restored record.
  void Write(OpContext& context, PlacedRequest& write) const;

 private:
  const Parts parts_;
};

}  // namespace eddy::node
