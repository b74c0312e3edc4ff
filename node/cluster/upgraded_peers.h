// The peers that last said that they run 0.2 or later. The set is stored, so that a node which
// restarts while a member is down does not fall back to the protocol of 0.1 until that member
// returns. Pure.
//
//   row = (high(u64) low(u64))*      node ids, in ascending order
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "ring/layout_history.h"

namespace eddy::cluster {

class UpgradedPeers {
 public:
  // Keeps those of `row` that are members of the newest layout. `history` may be null.
  void Restore(std::string_view row, const ring::LayoutHistory* history);

  // What a peer has said about its version. True: that is news.
  bool Note(NodeId peer, bool is_upgraded);
  const std::set<NodeId>& peers() const { return peers_; }

  // The row to store, if it has changed and no write is under way. Report the end of that write.
  std::optional<std::string> NextRow();
  void RowWritten(bool done);

 private:
  std::set<NodeId> peers_;
  bool is_due_ = false;
  bool is_writing_ = false;
};

}  // namespace eddy::cluster
