// Checks that a node stores a command which may be resent only after another node has received it.
// The final value of a counter shows a violation only if the leader crashes at the wrong moment,
// and other commands with an unknown outcome can hide it even then. One for each life of a node.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>
#include <variant>

#include "storage/verb.h"
#include "wire/peer_message.h"

namespace eddy::sim {

// Each check returns the violation, or an empty text.
class ArrivalChecker {
 public:
  void NoteReceived(const wire::PeerMessage& message) {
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

  std::string_view CheckSend(const wire::PeerMessage& message) const {
    const auto* const write = std::get_if<wire::WriteRequest>(&message);
    const bool may_be_resent = write != nullptr && !write->receipts.empty();
    return may_be_resent && stored_at_once_.contains(write->op) ? kViolation : "";
  }

 private:
  static constexpr std::string_view kViolation =
      "once: it has stored a command that no other node had received, and that may be resent";

  // Both are ids of operations.
  std::set<uint64_t> arrived_;
  std::set<uint64_t> stored_at_once_;
};

}  // namespace eddy::sim
