// This node's progress with a change that moves all partitions together (ring/member_progress.h).
// It serves only a cluster whose common format has not risen yet. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <optional>

#include "node/moves/move_parts.h"
#include "ring/member_progress.h"

namespace eddy::node {

// All functions require a view with layouts.
class WholeRingMove {
 public:
  explicit WholeRingMove(const MoveParts& parts) : parts_(parts) {}

  // The live version that reads should use now.
  uint64_t Reading() const;
  // A peer reads by this version, and may take over keys by it before gossip has brought the news.
  // False: this node does so already.
  bool NoteReadElsewhere(uint64_t layout);
  // The topology has changed, and reads by this version.
  void Follow(uint64_t reading);
  // Anti-entropy has made its tasks anew, and forgotten that a fill has begun.
  void ForgetFill() { filling_.reset(); }

  // Call it at every tick of a member.
  void Advance(OpContext& context, ring::LayoutProgress* reached);
  // Whether the others know that this node uses the newest layout alone.
  bool HasFinished(NodeId self) const;

 private:
  const MoveParts parts_;
  bool draining_ = false;  // a request that an older topology has placed may still be in flight
  uint64_t reading_ = 0;
  uint64_t read_elsewhere_ = 0;      // the newest version that a leader notice has named
  std::optional<uint64_t> filling_;  // the version that this node is being filled for
};

}  // namespace eddy::node
