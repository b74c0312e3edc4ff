// Keeps new transactions and scripts waiting for a moment, while the nodes take their checkpoints
// for a backup. The checkpoints are not simultaneous, so a transaction that ran between two of them
// would be in the backup only in part (docs/internals/decisions/backup-checkpoints.md). A pause
// ends by itself, in case the backup tool has died. Part of the node, on its thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/time.h"
#include "node/operation.h"
#include "wire/client_message.h"

namespace eddy::node {

class TransactionPause {
 public:
  // Less than a client waits before it takes a node for dead.
  static constexpr Duration kLengthMax = std::chrono::seconds(1);

  struct Waiting {
    Origin origin;
    wire::ClientRequest request;
    MonotonicTime since;
    MonotonicTime deadline;
    MonotonicTime refuse_at;  // early enough for the refusal to reach its client
  };

  // A length of zero ends it.
  void Begin(MonotonicTime now, Duration length) { until_ = now + std::min(length, kLengthMax); }
  bool Lasts(MonotonicTime now) const { return now < until_; }

  // Whether the request is a transaction or script that has to wait. A blocking command is none.
  bool Stops(MonotonicTime now, const Origin& origin, const wire::ClientRequest& request) const;
  void Add(MonotonicTime now, const Origin& origin, wire::ClientRequest request,
           MonotonicTime deadline);
  // In the order of their arrival: all once the pause is over, and before that those that cannot
  // wait any longer.
  std::vector<Waiting> TakeDue(MonotonicTime now);
  size_t size() const { return waiting_.size(); }

 private:
  MonotonicTime until_ = MonotonicTime::min();
  std::vector<Waiting> waiting_;
};

}  // namespace eddy::node
