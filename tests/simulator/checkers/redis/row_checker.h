// A vote of a replicated log carries its recent entries, and only a fixed budget of older replies
// and messages (node/features/log/messages/log_pages.h). Watches the rows that one node proposes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "model/record/round.h"
#include "storage/verb.h"

namespace eddy::sim {

class RowChecker {
 public:
  // Takes each storage operation of the node. Returns the bytes of the replies and messages that
  // its row has carried for too many votes, or 0 if it begins no vote.
  size_t OldBytesIn(const storage::StoreVerb& verb);

 private:
  using Item = std::pair<uint64_t, uint64_t>;  // a request's id, or 0 and a message's number
  struct Term {
    lattice::Round round;
    uint64_t last_op = 0;
    std::map<Item, size_t> votes;
  };

  std::map<std::string, Term> terms_;  // by the key of the row
};

}  // namespace eddy::sim
