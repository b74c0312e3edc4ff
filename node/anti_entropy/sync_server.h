// What this node does for the comparisons that other owners begin
// (node/anti_entropy/sync_exchange.h): it says what its hash tree has at one place, and lists the
// records of some leaves.
#pragma once

#include "node/anti_entropy/anti_entropy.h"
#include "node/anti_entropy/tree_build.h"
#include "node/background/errand.h"

namespace eddy::node {

class SyncServer {
 public:
  SyncServer(const Activity::Setting& setting, AntiEntropy& anti_entropy, TreeBuild& trees)
      : setting_(setting), anti_entropy_(anti_entropy), trees_(trees) {}

  // What makes no sense is counted and dropped.
  void Receive(OpContext& context, PeerIndex from, const wire::TreeRequest& request);
  void Receive(OpContext& context, PeerIndex from, const wire::SegmentRequest& request);

 private:
  class Tree;
  class Segment;

  bool IsValid(const wire::SegmentRequest& request) const;

  const Activity::Setting setting_;
  AntiEntropy& anti_entropy_;
  TreeBuild& trees_;
};

}  // namespace eddy::node
