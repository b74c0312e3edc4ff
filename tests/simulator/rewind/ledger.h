// A client of a database with a replicated log, whose state at any tick can be checked. Each of its
// transactions appends its number to a journal. It also adds members to a set of several chunks, or
// deletes that set with a clearing. So the journal says what the set must hold.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "model/record/record.h"
#include "wire/client_message.h"

namespace eddy::sim {

using RestoredRecords = std::map<std::string, lattice::Record>;  // by encoded key

class Ledger {
 public:
  static bool IsMine(uint64_t ticket) { return ticket >= kFirstTicket; }
  uint64_t next_ticket() const { return kFirstTicket + entries_.size(); }

  // The ticks are those of the client's node.
  wire::ClientRequest Begin(uint64_t tick);
  void Acknowledged(uint64_t ticket, uint64_t tick) {
    entries_[ticket - kFirstTicket].acknowledged = tick;
  }
  // What is wrong; empty: nothing.
  std::string Check(const RestoredRecords& records, uint64_t tick) const;

 private:
  // Beyond those of the TransactionJudge.
  static constexpr uint64_t kFirstTicket = (uint64_t{3} << 62) + (uint64_t{1} << 32);

  struct Entry {
    uint64_t begun = 0;
    uint64_t acknowledged = UINT64_MAX;
  };

  std::vector<Entry> entries_;
};

}  // namespace eddy::sim
