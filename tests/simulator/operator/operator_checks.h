// The checkers of tests/simulator/operator/operator_world.h, which lists the rules.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/insight/verdict/bucket_health.h"
#include "tests/simulator/operator/operated_cluster.h"
#include "tests/simulator/operator/operated_keys.h"

namespace eddy::sim {

class OperatorChecks {
 public:
  // The nodes have noticed a fault by then, and have elected leaders.
  static constexpr Duration kNoticeMax = std::chrono::seconds(6);

  explicit OperatorChecks(OperatedCluster* cluster);

  OperatedKeys& keys() { return keys_; }
  void CheckVerdict();
  // Waits for the partitions that no impaired member may hold up. Requires that no view is held.
  void CheckMovesGoOn();
  // Call it right after that node has answered a command.
  void NoteAcceptedOrders(const SimNode& asked);
  // Requires a settled cluster.
  void CheckOrders();
  // Returns doctor's findings.
  std::vector<insight::Finding> CheckAdvice(SimNode* asked);

  // By bucket and partition; nullopt while the members route differently.
  using Services = std::map<std::string, std::vector<insight::PartitionService>>;
  std::optional<Services> Predict();
  // Unless a member was removed by force since `forced_removals()` had that value.
  void CheckServiceKept(const Services& before, uint64_t removals_before);
  uint64_t forced_removals() const { return forced_removals_; }

 private:
  struct Accepted {
    cluster::AcceptedOrder order;
    std::set<NodeId> witnesses;  // they have stored it
    bool is_done = false;
  };

  std::optional<std::string> CommonState() const;
  // A partition that has a step left, although all members that it needs are well.
  std::optional<uint32_t> FindFreePartition() const;
  void NoteLayout(const ring::Layout& before, const ring::Layout& after);
  void NoteWeakQuorums(const ring::Layout& layout);
  void NoteSettings(const cluster::Settings& settings);

  OperatedCluster& cluster_;
  OperatedKeys keys_;
  std::map<cluster::OrderId, Accepted> accepted_;
  uint64_t forced_removals_ = 0;
  std::set<std::string> removed_zones_;  // of those members
  std::map<NodeId, uint64_t> departed_;  // with the layout that has removed it
  // Whether a write to "carts" may ever have been promised only one machine, or one zone.
  bool has_had_one_copy_ = false;
  bool has_had_one_zone_ = false;
  uint64_t marked_layout_ = 0;
  uint64_t noted_layout_ = 0;  // of the last lost zone
};

}  // namespace eddy::sim
