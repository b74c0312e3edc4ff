// Checks that a put which W nodes have stored is acknowledged, whichever of them answers first. It
// watches the coordinator's messages, and fails if the coordinator reports too few copies although
// W nodes had confirmed theirs. A coordinator that gives up before the deadline must also count
// itself, the nodes that confirm later, and those that it has sent a hint without asking for an
// answer. A node does not count once the coordinator has lost its connection to it, or has found
// that it hangs.
//
// It leaves out the puts that need more than W nodes: those with `pw`, with a second round, with
// cores, or during a move, which the verdict of `--drawn-states` covers.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

class RefusalChecker {
 public:
  // Borrows the world and the plan.
  RefusalChecker(World* world, const Plan* plan, std::function<void(std::string)> fail);

  void Submitted(const wire::ClientRequest& request);
  // Requires that the coordinator knows of one live layout.
  void Applied(NodeIndex at, const AppliedWrite& write);
  void LayoutsChanged(NodeIndex at) { layouts_changed_at_[at.value] = world_.now; }
  void Sent(NodeIndex from, NodeIndex to, const wire::PeerMessage& message);
  void Delivered(NodeIndex to, NodeIndex from, const wire::PeerMessage& message);
  void Answered(NodeIndex at, const wire::ClientReply& reply);
  void PeerDown(NodeIndex at, NodeIndex peer);
  void ProcessGone(NodeIndex node) { puts_[node.value].clear(); }

  uint64_t refusals_checked() const { return refusals_checked_; }

 private:
  struct Submission {
    RequestId request;
    VirtualTime at;
  };
  struct Put {
    RequestId request;
    uint64_t record_hash = 0;
    std::set<NodeIndex> confirmed = {};
    std::set<NodeIndex> unasked = {};  // they got a hint that wants no answer
    std::set<NodeIndex> disconnected = {};
    // Set when the coordinator has given up early: how many other nodes would have been enough.
    size_t others_needed = 0;
    std::string error = {};
  };

  void Check(NodeIndex coordinator, const Put& put, size_t others_needed);

  World& world_;
  const Plan& plan_;
  const std::function<void(std::string)> fail_;
  std::map<uint64_t, Submission> submissions_;  // by the hash of the value, which is unique
  std::array<std::map<uint64_t, Put>, kNodesMax> puts_;  // by coordinator and operation
  std::array<VirtualTime, kNodesMax> layouts_changed_at_{};
  uint64_t refusals_checked_ = 0;
};

}  // namespace eddy::sim
