// Which members can read a history with more live layouts than version 0.5 does. A further layout
// waits for the others, because they would refuse all news from then on. Needed only until the
// upgrade from version 0.5 is finished. A value.
#pragma once

#include <cstdint>
#include <set>
#include <span>

#include "base/ids.h"
#include "node/cluster/context.h"
#include "ring/layout_change.h"
#include "ring/layout_history.h"

namespace eddy::cluster {

class HistoryReaders {
 public:
  // `format`: the newest disk format of that node.
  HistoryReaders(NodeId self, uint32_t format) : self_(self) { Hear(self, format); }

  void Hear(NodeId node, uint32_t format);
  // A peer has connected again, and may run another version now.
  void Forget(NodeId peer) { readers_.erase(peer); }
  void Tick(const Context& context);

  // The members that would stay after these changes and may not be able to read the next history.
  std::set<NodeId> WhoMayRefuse(const ring::LayoutHistory& history,
                                std::span<const ring::LayoutChange> changes) const;

 private:
  NodeId self_;
  bool all_read_ = false;
  std::set<NodeId> readers_;  // among this node and the connected peers
};

}  // namespace eddy::cluster
