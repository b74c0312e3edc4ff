// Injected bugs in moving partitions (node/moves/): the wrong rules that the models catch, as
// changes to what one node sends, receives and reports.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "node/cluster/view.h"
#include "node/node.h"
#include "ring/layout_change.h"
#include "storage/verb.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "wire/peer_message.h"

namespace eddy::sim {

class MoveBugs {
 public:
  explicit MoveBugs(PlantedBug bug) : bug_(bug) {}

  cluster::View FirstView(cluster::View view) const;
  void PlantInSend(const ring::LayoutHistory& layouts, NodeId self, wire::PeerMessage* message);
  void PlantInMessage(const ring::LayoutHistory& layouts, NodeId self,
                      wire::PeerMessage* message) const;
  void PlantInReport(const ring::LayoutHistory& layouts, const node::Node& node,
                     cluster::Report* report) const;
  // What the node hears at every tick, although nobody has said it.
  std::vector<std::pair<NodeId, wire::MoveNotice>> MadeUpNotices(const ring::LayoutHistory& layouts,
                                                                 NodeId self) const;
  // Takes rows out of a page that the node has scanned, and returns the verbs that delete them.
  std::vector<storage::StoreVerb> PlantInPage(const ring::LayoutHistory& layouts,
                                              const node::BucketTable& buckets, NodeId self,
                                              storage::StoreResult* page) const;
  void NoteOrder(const ring::LayoutChange& change);
  // What the node is ordered to do at every tick, although nobody has repeated it.
  std::span<const ring::LayoutChange> RepeatedOrders() const { return repeated_; }

 private:
  void PlantInNotice(const ring::LayoutHistory& layouts, wire::MoveNotice* notice);

  const PlantedBug bug_;
  std::set<uint32_t> ever_copied_;
  std::vector<ring::LayoutChange> repeated_;
};

}  // namespace eddy::sim
