// Who has ordered a change of the cluster's settings and wants to hear how it went, and not just
// that it was ordered. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "node/cluster/cluster.h"
#include "server/api/front.h"
#include "wire/admin.h"

namespace eddy::server {

class SettingsWaits {
 public:
  // `reply`: of settings.change, answered once its order is decided.
  void Add(wire::AdminReply reply, Front::Answered answered);
  // Answers those whose order was decided, or never will be.
  void Look(const cluster::Cluster& cluster);
  bool empty() const { return waiting_.empty(); }

 private:
  struct Waiting {
    std::string order;
    wire::AdminReply reply;
    Front::Answered answered;
  };

  std::vector<Waiting> waiting_;
};

// Whether the arguments say so. Only settings.change takes `wait`.
bool WantsToWait(const wire::AdminRequest& request);

}  // namespace eddy::server
