// One member's part in the verification that empties the list of losses (loss_list.h). It shows
// that every write which has survived is on all its replicas again. The members of the list's
// regions take part once the last move has ended:
//
//   1. Each reports that it has no hint and no handover left, so every write is on some replica.
//   2. After all of those reports, each copies what the other replicas hold, and reports that.
//
// A report is a change of the list, so it survives any restart. The members report in the order of
// the layout, so that their changes do not conflict, but they all copy at the same time. A new
// layout or a new entry begins the verification again. Loop thread only.
#pragma once

#include <optional>

#include <nlohmann/json_fwd.hpp>

#include "base/time.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "ring/layout_history.h"
#include "server/admin/changes/loss_list.h"

namespace eddy::server {

// For `cluster.show`: the machines on the list, and the members that keep the verification from
// ending, because they are down or full. Null if the list is empty. Requires a member.
nlohmann::ordered_json ShowVerification(const cluster::Cluster& cluster, const node::Node& node);

class LossVerifier {
 public:
  // Returns the list with this member's report, if it is ready and its turn has come. The last
  // report returns an empty list.
  std::optional<LossList> Report(Now now, const LossList& list, const ring::LayoutHistory& layouts,
                                 node::Node* node);

 private:
  std::optional<MonotonicTime> copies_since_;  // when it has seen the last report of step 1
  MonotonicTime look_at_;
};

}  // namespace eddy::server
