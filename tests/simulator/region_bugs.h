// The injected bugs of regions (tests/simulator/planted_bug.h), at one node: in the buckets that it
// goes by, and in what it reads, sends and receives.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/bucket.h"
#include "storage/verb.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/planted_bug.h"
#include "tests/simulator/world.h"
#include "wire/peer_message.h"

namespace eddy::sim {

class RegionBugs {
 public:
  // Borrows the plan.
  RegionBugs(PlantedBug bug, const Plan* plan, NodeIndex node)
      : bug_(bug), plan_(*plan), node_(node) {}

  void PlantInBuckets(node::BucketTable* buckets) const;
  // False: the verb is answered in `results`, and must not run.
  bool PlantInVerb(storage::StoreVerb* verb, std::vector<storage::StoreResult>* results);
  // The node that gets a message which is meant for `to`.
  NodeId ReceiverOf(NodeId to, const wire::PeerMessage& message) const;
  void PlantInSend(NodeId to, wire::PeerMessage* message);
  // Returns a reply that the node sends at once, if any.
  std::optional<wire::PeerMessage> PlantInMessage(VirtualTime now, NodeId from,
                                                  wire::PeerMessage* message);

 private:
  bool IsFar(NodeId peer) const;

  const PlantedBug bug_;
  const Plan& plan_;
  const NodeIndex node_;

  std::map<NodeId, uint64_t> first_lives_;
  std::map<std::string, std::string> noted_records_;
  std::map<VirtualTime, wire::Parcel> stalled_;  // by when they arrive again
  uint64_t writes_noted_ = 0;
};

}  // namespace eddy::sim
