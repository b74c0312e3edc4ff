// The parts of a node that writes and leases use, which live as long as the node. Unlike
// node/services.h, it names no feature.
#pragma once

#include <cstdint>

#include "base/random.h"
#include "node/cluster/view.h"
#include "node/operation.h"
#include "node/quorum/actor_lease.h"
#include "node/quorum/put_op.h"
#include "node/routing/topology.h"
#include "storage/identity.h"

namespace eddy::node {

// The node's table of operations (node/operations.h), which also holds those of the features.
class QuorumOperations {
 public:
  // Nothing may be added while it is full.
  virtual bool full() const = 0;
  // Makes a write under `coordination.op`, which must be the table's next id, and begins it.
  virtual void BeginWrite(OpContext& context, Coordination&& coordination,
                          PutOp::Payload&& payload) = 0;
  // Null: it has ended.
  virtual PutOp* FindWrite(uint64_t id) = 0;
  // Returns the id for the store verb that writes this lease, or this generation of the disk.
  virtual uint64_t AddLeaseRow(const storage::Lease& lease) = 0;
  // Stores a member's lease, and then grants it.
  virtual void ServeLease(OpContext& context, PeerIndex from,
                          const wire::LeaseAnnouncement& announced, uint64_t round_floor) = 0;

 protected:
  ~QuorumOperations() = default;
};

struct QuorumServices {
  const NodeOptions& options;
  const Topology& topology;
  const cluster::View& view;
  ActorLease& lease;
  QuorumOperations& operations;
  Random& random;
};

}  // namespace eddy::node
