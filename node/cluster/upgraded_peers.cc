#include "node/cluster/upgraded_peers.h"

#include "base/bytes.h"

namespace eddy::cluster {

void UpgradedPeers::Restore(std::string_view row, const ring::LayoutHistory* history) {
  for (ByteReader reader(row); history != nullptr && reader.ok() && !reader.AtEnd();) {
    const NodeId peer{.high = reader.U64(), .low = reader.U64()};
    if (history->newest().Find(peer) != nullptr) peers_.insert(peer);
  }
}

bool UpgradedPeers::Note(NodeId peer, bool is_upgraded) {
  const bool changed = is_upgraded ? peers_.insert(peer).second : peers_.erase(peer) > 0;
  is_due_ |= changed;
  return changed;
}

std::optional<std::string> UpgradedPeers::NextRow() {
  if (!is_due_ || is_writing_) return std::nullopt;
  is_due_ = false;
  is_writing_ = true;
  std::string row;
  for (const NodeId peer : peers_) {
    AppendU64(&row, peer.high);
    AppendU64(&row, peer.low);
  }
  return row;
}

void UpgradedPeers::RowWritten(bool done) {
  is_writing_ = false;
  is_due_ |= !done;
}

}  // namespace eddy::cluster
