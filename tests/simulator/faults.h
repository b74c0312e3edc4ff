// What goes wrong, when and for how long: drawn from the seed, within the plan's bounds. Decides
// and undoes; the cluster performs.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/random.h"
#include "tests/simulator/network.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

// What faults are done to.
struct FaultTarget {
  virtual ~FaultTarget() = default;
  virtual Network& network() = 0;
  virtual SimNode& node(NodeIndex index) = 0;
  // From now on clients lose some replies, or no longer do.
  virtual void LoseReplies(bool lose) = 0;
  // Ends a running process in one of the ways of kPowerLoss, kKill, kCleanStop and kWipe. With
  // kRollback the process need not run, and the caller replaces its disk.
  virtual void TakeDown(NodeIndex node, Fault how) = 0;
  // Starts one where none runs.
  virtual void BringUp(NodeIndex node) = 0;
  // All members serve and see each other, and none lacks what a hint or a new layout brings it.
  virtual bool Healthy() const = 0;
  // Whether the cluster can bear to lose this machine now.
  virtual bool MayLose(NodeIndex node) const = 0;
  // Tells a member to leave; false: none can be spared.
  virtual bool Leave(NodeIndex node) = 0;
  // Tells a node that waits to take over from this member; false: none does.
  virtual bool Replace(NodeIndex node) = 0;
  // Whatever this node's store is doing, some of it may fail.
  virtual void FailStore(NodeIndex node) = 0;
  // A record that this machine stores goes bad; false: it stores none.
  virtual bool Rot(NodeIndex node) = 0;
};

class Faults {
 public:
  // Borrows the world, the plan and the target.
  Faults(World* world, const Plan& plan, FaultTarget* target, Random random);

  void Begin();
  // Ends every fault, and lets none begin any more.
  void Heal();

  // In a run with clogs: for a moment each link to this node has one of its own, about as long as a
  // sync. So messages overtake each other, and the node gives up on nobody.
  void Jostle(NodeIndex node);

  // kFaultBegins, kFaultEnds.
  void OnEvent(const Event& event);

  const std::array<uint64_t, kFaults>& counts() const { return counts_; }

 private:
  // A fault that has begun and will end.
  struct Active {
    Fault fault;
    NodeIndex node;
    NodeIndex peer;
    uint64_t group = 0;           // kSplit, and faults that take nodes down: a bit a node
    uint64_t bridge = 0;          // kSplit: two nodes whose link stays
    Duration slowed{};            // kClog, kSlowNode
    uint32_t waited = 0;          // kRolling: for this node
    bool is_on_snapshot = false;  // kRollback: `snapshot_` is the newer disk by now
  };

  void ScheduleNext(Fault fault);
  // False: nothing to do it to.
  bool Inject(Fault fault);
  bool TakeDownOne(Active* active);
  // Kills the node, copies its disk and starts it again. Undo puts the copy back.
  bool TakeSnapshot(NodeIndex node);
  // Starts the node on its snapshot, and later on its newer disk if the snapshot is too old.
  void RollBack(Active active);
  void SwapDisk(NodeIndex index);
  void Undo(const Active& active);
  // In a quarter of the runs with regions, a split puts the first region and one node of another
  // on one side. That node keeps its link to one neighbour, so it still hears most of its region.
  void DrawBridge(Active* split) const;
  void SetSplit(const Active& split, bool cut);
  // From this node on, the next that runs is told to stop; false: none is left.
  bool RollOn(Active* active);
  void Hold(const Active& active, Duration lasts);
  NodeIndex DrawNode() { return NodeIndex{static_cast<uint8_t>(random_.Below(plan_.nodes))}; }

  World* const world_;
  const Plan& plan_;
  FaultTarget* const target_;
  Random random_;

  bool healed_ = false;
  std::map<uint64_t, Active> active_;
  uint64_t next_active_ = 1;
  std::optional<storage::MemoryEngine> snapshot_;
  std::array<uint64_t, kFaults> counts_{};
};

}  // namespace eddy::sim
