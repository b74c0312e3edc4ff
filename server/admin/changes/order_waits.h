// Holds back the reply to an order until this node has synced its book of orders
// (node/cluster/order_book.h), so that no accepted order is lost in a crash. Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>

#include "base/time.h"
#include "node/cluster/cluster.h"
#include "server/api/front.h"
#include "wire/admin.h"

namespace eddy::server {

class OrderWaits {
 public:
  // After this time the outcome is reported as unknown.
  static constexpr Duration kWaitMax = std::chrono::seconds(10);

  // `reply`: of a call that has just changed the cluster's book.
  void Add(MonotonicTime now, const cluster::Cluster& cluster, wire::AdminReply reply,
           Front::Answered answered);
  // Answers those whose orders are stored or have ended, and those that have waited too long.
  void Look(MonotonicTime now, const cluster::Cluster& cluster);
  bool empty() const { return waiting_.empty(); }

 private:
  struct Waiting {
    uint64_t revision = 0;
    MonotonicTime until;
    wire::AdminReply reply;
    Front::Answered answered;
  };

  std::deque<Waiting> waiting_;  // oldest first
};

}  // namespace eddy::server
