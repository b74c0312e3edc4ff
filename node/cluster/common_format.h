// The common format: the newest disk format that the members may write, on disk and to each other.
// It belongs to the cluster and never falls. A member raises it when it is connected with all the
// others and all of them read the new format. While the upgrade is held, only an operator does.
// Every other member, and every new one, adopts the highest that it hears of
// (docs/internals/decisions/upgrade-hold.md). Pure.
//
//   row = format(u32)
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "ring/layout.h"

namespace eddy::cluster {

class CommonFormat {
 public:
  struct Peer {
    uint32_t reads = 0;
    bool holds_upgrade = false;
  };

  // `newest`: the newest format that this program reads.
  CommonFormat(std::string_view row, uint32_t newest);

  uint32_t value() const { return value_; }
  bool is_newest() const { return value_ == newest_; }

  void Note(NodeId id, Peer peer) { peers_[id] = peer; }
  // The connection is lost, and the peer may come back with another program.
  void Forget(NodeId id) { peers_.erase(id); }
  void Adopt(uint32_t format);

  // kUnavailable names a member that is not known to read the newest format.
  [[nodiscard]] Status MayRaise(const ring::Layout& layout, NodeId self) const;
  bool IsHeldByPeer() const;
  void Raise() { value_ = newest_; }

  // The row to store, if it has changed and no write is under way. Report the end of that write.
  std::optional<std::string> NextRow();
  void RowWritten(bool done);

 private:
  const uint32_t newest_;
  uint32_t stored_;
  uint32_t value_;
  std::optional<uint32_t> writing_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace eddy::cluster
