// Clients draw job ids with INCR, in buckets with and without a home. Each violation begins with
// the name of its invariant:
//
//   once      a counter ends between its acknowledged increments and those that were not refused,
//             although nodes resend them
//   one-home  at no moment do two regions run a bucket with failover = "vote"
//   job-ids   while a home moves only as planned, each id is greater than all earlier ones, and no
//             request fails
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/simulator/regions/region_clients.h"

namespace eddy::sim {

class HomeJudge {
 public:
  static constexpr std::string_view kKey = "job-id";

  // Borrows all four.
  HomeJudge(const World* world, const Plan* plan,
            const std::vector<std::unique_ptr<SimNode>>* nodes, RegionClients* clients);

  // One request of a client of that node.
  void Step(NodeIndex node);
  void CheckOneHome();
  void ReadBack(NodeIndex node);
  bool is_reading_back() const { return reads_open_ > 0; }

 private:
  struct Counter {
    std::string bucket;
    bool is_ordered = false;
    int64_t acknowledged = 0;
    int64_t possible = 0;
    int64_t highest = 0;
    std::set<int64_t> returned = {};
  };

  // False: the request has failed. `least`: the highest id when it was sent.
  bool Check(NodeIndex node, Counter* counter, const wire::ClientReply& reply, int64_t least,
             bool is_increment);

  const World& world_;
  const Plan& plan_;
  const RegionPlan& regions_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  RegionClients& clients_;
  Random random_;
  std::vector<Counter> counters_;
  size_t reads_open_ = 0;
};

}  // namespace eddy::sim
