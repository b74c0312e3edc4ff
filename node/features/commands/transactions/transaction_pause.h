// Keeps new transactions and scripts waiting for a moment, while the nodes take their checkpoints
// for a backup. The checkpoints are not simultaneous, so a transaction that ran between two of them
// would be in the backup only in part (docs/internals/decisions/backup-checkpoints.md). A pause
// ends by itself, in case the backup tool has died. Part of the node, on its thread.
#pragma once

#include <algorithm>
#include <variant>

#include "base/time.h"
#include "node/features/commands/request_kind.h"
#include "node/origin.h"
#include "wire/client_message.h"

namespace eddy::node {

class TransactionPause {
 public:
  // Less than a client waits before it takes a node for dead.
  static constexpr Duration kLengthMax = std::chrono::seconds(1);

  // A length of zero ends it.
  void Begin(MonotonicTime now, Duration length) { until_ = now + std::min(length, kLengthMax); }
  bool Lasts(MonotonicTime now) const { return now < until_; }

  // Whether the request is a transaction or script that has to wait. A blocking command is none.
  bool Stops(MonotonicTime now, const Origin& origin, const wire::ClientRequest& request) const {
    if (!Lasts(now) || origin.waits_since) return false;
    const auto* const edit = std::get_if<wire::EditAction>(&request.action);
    return edit != nullptr && SpansKeys(DecodeEdit(edit->words, false));
  }

 private:
  MonotonicTime until_ = MonotonicTime::min();
};

}  // namespace eddy::node
