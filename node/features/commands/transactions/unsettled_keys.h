// Keys of linearizable buckets whose replicas disagree. Reading cannot settle such a key: its
// leader has to vote again, in a new Paxos round. This class asks for those rounds, and reports the
// locks of transactions that reads have met. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "node/features/commands/transactions/transactions.h"
#include "node/services.h"

namespace eddy::node {

class UnsettledKeys {
 public:
  UnsettledKeys(const Services& services, Transactions* transactions)
      : node_(services), transactions_(*transactions) {}

  // `promised`: the greatest round that one of the replicas knows of.
  void Note(const std::string& key, uint64_t promised);
  // Asks for the new round at once. Ignores keys of other buckets.
  void AskForRound(OpContext& context, std::string_view key, uint64_t promised);
  // Takes Inbox::unsettled.
  void Tick(OpContext& context);

 private:
  struct Difference {
    uint64_t promised = 0;
    bool due = false;
    MonotonicTime not_before;
    uint64_t promised_when_asked = 0;
    uint8_t rounds_in_vain = 0;  // that have taken place, and have not settled it for its readers
  };

  const Services node_;
  Transactions& transactions_;
  std::map<std::string, Difference> differing_;  // by key
};

}  // namespace eddy::node
