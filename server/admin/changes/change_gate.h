// Lets the changes that wait at this node begin once they do no harm
// (server/admin/changes/change_judge.h). Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "server/admin/changes/change_judge.h"

namespace eddy::server {

class ChangeGate {
 public:
  // Call it before every tick of the cluster, once the node has the cluster's settings.
  void JudgeOrders(Now now, const node::Node& node, cluster::Cluster* cluster);

 private:
  // A judgement plans layouts, which is slow, so it is repeated only when some of this changes.
  struct Facts {
    uint64_t oldest = 0;
    ring::Epoch epoch = 0;
    uint64_t newest = 0;
    uint64_t settings = 0;
    bool has_asked_to_go = false;
    bool is_cancelling = false;
    std::vector<ring::LayoutChange> orders;
    std::vector<std::string> deferred = {};  // the ids of those that are not being voted on
    MemberFaults faults;

    friend bool operator==(const Facts&, const Facts&) = default;
  };

  static Facts FactsOf(const cluster::Cluster& cluster, const node::Node& node);
  void JudgeMoves(Now now, const node::Node& node, cluster::Cluster* cluster);

  std::optional<Facts> judged_;
  cluster::Permission permission_;  // by judged_
};

}  // namespace eddy::server
