// Holds back the reply to an admin call until the caller can rely on it. A call that has changed
// the layout log or the book of orders (node/cluster/order_book.h) is answered after this node has
// synced them, so a crash loses no accepted order or withdrawal. settings.change with `wait` is
// answered after the vote. Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/cluster/cluster.h"
#include "server/api/front.h"
#include "wire/admin.h"

namespace eddy::server {

class HeldReplies {
 public:
  // After this time without the sync, the outcome is reported as unknown.
  static constexpr Duration kSyncWaitMax = std::chrono::seconds(10);

  // `cluster` outlives this object.
  explicit HeldReplies(const cluster::Cluster* cluster) : cluster_(*cluster) {}

  // Runs `call`, which carries out `request`. Its reply goes to `answered` now, or in Release.
  void Run(MonotonicTime now, const wire::AdminRequest& request,
           const std::function<wire::AdminReply()>& call, Front::Answered answered);
  // Answers the calls whose wait has ended.
  void Release(MonotonicTime now);
  bool empty() const { return held_.empty(); }

 private:
  struct Held {
    uint64_t log_revision = 0;                  // that must be stored
    std::vector<cluster::OrderId> orders = {};  // that the call has entered in the book
    MonotonicTime sync_deadline = {};
    std::string vote = {};  // the id of the change of settings that must be decided, if any
    wire::AdminReply reply = {};
    Front::Answered answered = {};
  };

  bool IsDurable(const Held& held) const;
  bool LacksVote(const Held& held) const;
  bool Waits(MonotonicTime now, const Held& held) const;

  const cluster::Cluster& cluster_;
  std::vector<Held> held_;
};

}  // namespace eddy::server
