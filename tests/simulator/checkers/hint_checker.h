// Checks that a hint holds only what anti-entropy could have copied from its node, and counts for
// nothing in a linearizable bucket:
//
//   - A log's row is never hinted, and a logged record only after a vote has applied it here.
//   - No operation waits for the hint of a voted record, or for one that may become a note.
//   - A note never leaves its node, and never becomes a record.
//
// One for each node. Both functions return the violation, or nothing.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/hash.h"
#include "storage/verb.h"
#include "wire/peer_message.h"

namespace eddy::sim {

class HintChecker {
 public:
  // Of every storage operation, in the order in which the node asks for them.
  std::string_view CheckVerb(const storage::StoreVerb& verb);
  static std::string_view CheckSend(const wire::PeerMessage& message);

 private:
  // The keys and record hashes of the votes that this node has led. The hash of a patch is 0.
  std::set<std::pair<std::string, uint64_t>> applied_;
};

}  // namespace eddy::sim
