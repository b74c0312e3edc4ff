// Checks that a node stores a command which may be resent only after another node has received it,
// and that until then it sends the command over no connection that is newer than the command.
// The final value of a counter shows a violation only if the leader crashes at the wrong moment,
// and other commands with an unknown outcome can hide it even then. One for each life of a node.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <variant>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "storage/verb.h"
#include "wire/peer_message.h"

namespace eddy::sim {

// Each check returns the violation, or an empty text.
class ArrivalChecker {
 public:
  void NoteConnected(MonotonicTime now, NodeId peer) { connected_at_[peer] = now; }

  void NoteReceived(MonotonicTime now, const wire::PeerMessage& message) {
    const auto* const forward = std::get_if<wire::ForwardRequest>(&message);
    if (forward != nullptr && forward->command) forwarded_at_[forward->command.id] = now;
    const auto* const reply = std::get_if<wire::WriteReply>(&message);
    if (reply != nullptr && !reply->error) arrived_.insert(reply->op);
  }

  // The store is about to execute it.
  std::string_view CheckVerb(const storage::StoreVerb& verb) {
    const bool is_made_here = std::holds_alternative<storage::EditVerb>(verb.action) ||
                              std::holds_alternative<storage::PutVerb>(verb.action);
    if (is_made_here && verb.draft_series == 0) stored_at_once_.insert(verb.id);
    return storage::StoresDraft(verb) && !arrived_.contains(verb.id) ? kViolation : "";
  }

  std::string_view CheckSend(NodeId to, const wire::PeerMessage& message) const {
    const auto* const write = std::get_if<wire::WriteRequest>(&message);
    if (write == nullptr || write->receipts.empty()) return "";
    if (stored_at_once_.contains(write->op)) return kViolation;
    // A write without an operation may belong to one that has arrived.
    if (write->op == 0 || arrived_.contains(write->op)) return "";
    // The first receipt is of the oldest command (node/features/leaders/receipts.h).
    ByteReader receipts(write->receipts);
    const auto forwarded = forwarded_at_.find(RequestId{receipts.U64(), receipts.Varint()});
    const auto connected = connected_at_.find(to);
    const bool is_stale = forwarded != forwarded_at_.end() && connected != connected_at_.end() &&
                          forwarded->second < connected->second;
    return is_stale ? "once: it has sent a command that may have been resent over a new connection"
                    : "";
  }

 private:
  static constexpr std::string_view kViolation =
      "once: it has stored a command that no other node had received, and that may be resent";

  std::map<NodeId, MonotonicTime> connected_at_;
  std::map<RequestId, MonotonicTime> forwarded_at_;
  // Both are ids of operations.
  std::set<uint64_t> arrived_;
  std::set<uint64_t> stored_at_once_;
};

}  // namespace eddy::sim
