// The injected bugs of regions (tests/simulator/bugs/planted_bug.h), at one node: in the buckets
// that it goes by, and in what it reads, sends and receives.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/background/parcel.h"
#include "node/routing/bucket.h"
#include "storage/verb.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/world.h"
#include "wire/peer_message.h"

namespace eddy::sim {

class RegionBugs {
 public:
  // Borrows the plan.
  RegionBugs(PlantedBug bug, const Plan* plan, NodeIndex node)
      : bug_(bug), plan_(*plan), node_(node) {}

  void PlantInBuckets(node::BucketTable* buckets) const;
  // `has_closed`: the peer's process has ended.
  void NoteConnection(NodeId peer, bool has_closed);
  void PlantInPage(const storage::StoreVerb& scan, storage::StoreResult* page) const;
  // False: the verb is answered in `results`, and must not run.
  bool PlantInVerb(storage::StoreVerb* verb, std::vector<storage::StoreResult>* results);
  // The node that gets a message which is meant for `to`.
  NodeId ReceiverOf(NodeId to, const wire::PeerMessage& message) const;
  void PlantInSend(NodeId to, wire::PeerMessage* message);
  // Returns a reply that the node sends at once, if any.
  std::optional<wire::PeerMessage> PlantInMessage(VirtualTime now, NodeId from,
                                                  const node::BucketTable& buckets,
                                                  wire::PeerMessage* message);

 private:
  bool IsFar(NodeId peer) const;
  void PlantInHomeReport(wire::HomeReport* report) const;
  // True: no record is left.
  bool DropRecords(VirtualTime now, const node::BucketTable& buckets, wire::Parcel* parcel);

  const PlantedBug bug_;
  const Plan& plan_;
  const NodeIndex node_;

  std::set<NodeId> closed_peers_;
  std::map<NodeId, uint64_t> first_lives_;
  std::map<std::string, std::string> noted_records_;
  std::map<VirtualTime, wire::PeerMessage> stalled_;  // by when they arrive again
  std::optional<wire::WriteRequest> resident_write_;
  bool compares_ = false;
  node::ParcelCodec codec_;
  std::optional<VirtualTime> first_parcel_at_;
  uint64_t writes_noted_ = 0;
};

}  // namespace eddy::sim
