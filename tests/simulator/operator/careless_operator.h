// The operator of tests/simulator/operator/operator_world.h: the faults that a run causes, the
// commands that it gives, and the recovery at its end. Each call returns when its virtual time has
// passed.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tests/simulator/operator/operated_cluster.h"
#include "tests/simulator/operator/operator_checks.h"

namespace eddy::sim {

class CarelessOperator {
 public:
  CarelessOperator(Plan plan, const RunOptions& options);

  OperatedCluster& cluster() { return cluster_; }
  OperatorChecks& checks() { return checks_; }
  Random& random() { return cluster_.random(); }
  template <class List>
  auto Pick(const List& list) {
    return list[random().Below(list.size())];
  }

  // No rule is violated, and some member runs. Faults and commands require it.
  bool CanAct() const { return !cluster_.is_broken() && !cluster_.Members().empty(); }
  SimNode* AnyMember() { return Pick(cluster_.Members()); }
  std::vector<SimNode*> AbsentMembers();
  // Until the members have noticed the last fault.
  void AwaitNotice();
  // Decisions are layouts, and the switches and releases of partitions. False: there were fewer.
  bool AwaitDecisions(uint64_t count, Duration most);

  // Starts the nodes, creates the buckets, and writes to each.
  void Begin();
  // One fault and one order, with the checks around them.
  void RunIncident();
  void LoseNodesDuringTransfers();
  // Ends the faults, follows doctor's advice until the cluster is well, and reads every write.
  void Recover();

  // Destroys the node, unless it is the last running member with data.
  void Lose(SimNode* victim);
  void GiveOrder();
  // An order that gives no member up, and mostly takes data from `giver`. False: none was taken.
  bool OrderMove(SimNode* asked, const SimNode& giver);
  void Remove(const std::string& name);
  void Cancel();
  // Returns the problems that doctor has found.
  std::string FollowAdvice();

 private:
  using Json = OperatedCluster::Json;

  std::string AnyName() { return Pick(cluster_.newest().members()).name; }
  bool IsSettled();

  void EndFaults();
  void ChangeFaults();
  void LoseUpToDateReplicas(SimNode* behind);

  Result<Json> Try(SimNode* asked, const std::string& call, const Json& arguments);
  bool Command(SimNode* asked, const std::string& call, const Json& arguments = Json::object());
  bool SetProperty(SimNode* asked, const std::string& bucket, const char* property,
                   const Json& value);
  bool OrderChange(SimNode* asked, const std::string& kind, const std::string& name);
  static Json Removals(const std::set<std::string>& names);
  void ForceLayout(std::set<std::string> names);
  void AcceptLosses();
  void RemoveLost(const std::set<std::string>& names);

  OperatedCluster cluster_;
  OperatorChecks checks_;
};

}  // namespace eddy::sim
