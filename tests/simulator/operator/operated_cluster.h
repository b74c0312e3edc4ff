// A simulated cluster that is driven step by step, as from a shell: each call returns when its
// virtual time has passed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "server/insight/doctor/doctor.h"
#include "tests/simulator/cluster.h"
#include "tests/simulator/machines.h"

namespace eddy::sim {

class OperatedCluster final : public Machines {
 public:
  using Json = nlohmann::ordered_json;
  using Request = std::pair<SimNode*, wire::ClientRequest>;

  // What the checkers hear of, as soon as any node knows it.
  struct Observer {
    std::function<void(const ring::Layout& before, const ring::Layout& after)> layout;
    std::function<void(const cluster::Settings&)> settings;
    std::function<void(std::string_view key)> reaped;
  };

  OperatedCluster(Plan plan, const RunOptions& options);
  void Observe(Observer observer) { observer_ = std::move(observer); }

  // Time stops at the first violation.
  void Pass(Duration time);
  // False: the time has run out.
  bool PassUntil(Duration most, const std::function<bool()>& is_done);
  void Wrong(std::string what) override;
  bool is_broken() const { return !report_.violation.empty(); }
  void Count(const std::string& name) { ++report_.counters[name]; }
  Report TakeReport();

  void Start(SimNode* node);
  void Kill(SimNode* node);
  // It never starts again.
  void Destroy(SimNode* node);
  void FillDisk(SimNode* node, bool full);
  // Cuts one node off from all others, in place of the last one; null: none.
  void Isolate(SimNode* node);
  bool IsDestroyed(const SimNode& node) const { return destroyed_.contains(node.id()); }
  const SimNode* isolated() const { return isolated_; }
  // Since a fault has last begun or ended.
  Duration calm_for() const { return world_.now - faults_changed_at_; }

  const Plan& plan() const { return plan_; }
  PlantedBug bug() const { return bug_; }
  Random& random() { return random_; }
  RuleTally& rules() { return world_.rules; }
  std::vector<SimNode*> All() const;
  SimNode& NodeOf(NodeId id) { return At(IndexOf(id)); }
  const ring::Layout& newest() const { return newest_; }
  // The layouts and settings that only destroyed nodes knew. Requires that all other nodes run.
  void ForgetLostDecisions();
  // The members of the newest layout that run, and know that they are members.
  std::vector<SimNode*> Members() const;
  // Equal for nodes that route requests alike.
  static std::string StateOf(const SimNode& node);

  Result<Json> Call(SimNode* node, const std::string& call, const Json& arguments = Json::object());
  // What `eddyctl doctor` gathers through that member.
  std::vector<insight::NodeFacts> Gather(SimNode* asked);
  // All at once; one reply for each.
  std::vector<wire::ClientReply> Ask(std::vector<Request> requests);

  // SimNodeListener.
  void Answered(NodeIndex at, uint64_t ticket, wire::ClientReply reply) override;
  void Applied(NodeIndex, const AppliedWrite&) override {}
  void Reaped(NodeIndex, std::string_view key, std::string_view) override { observer_.reaped(key); }
  void Learnt(NodeIndex at, const ring::LayoutHistory& layouts) override;
  void Learnt(NodeIndex at, const cluster::Settings& settings) override;
  void Stopped(NodeIndex, bool) override {}

 private:
  void NoteFault(const SimNode& node, std::string_view what);

  Report report_;
  Observer observer_;
  ring::Layout newest_;
  uint64_t settings_version_ = 0;
  std::set<NodeId> destroyed_;
  SimNode* isolated_ = nullptr;
  VirtualTime faults_changed_at_;
  std::map<uint64_t, wire::ClientReply> replies_;  // by ticket
};

}  // namespace eddy::sim
