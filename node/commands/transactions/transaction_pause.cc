#include "node/commands/transactions/transaction_pause.h"

#include <iterator>
#include <utility>
#include <variant>

#include "node/commands/request_kind.h"

namespace eddy::node {

bool TransactionPause::Stops(MonotonicTime now, const Origin& origin,
                             const wire::ClientRequest& request) const {
  if (!Lasts(now) || origin.waits_since) return false;
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  return edit != nullptr && SpansKeys(DecodeEdit(edit->words, false));
}

void TransactionPause::Add(MonotonicTime now, const Origin& origin, wire::ClientRequest request,
                           MonotonicTime deadline) {
  waiting_.push_back({origin, std::move(request), now, deadline, deadline - (deadline - now) / 4});
}

std::vector<TransactionPause::Waiting> TransactionPause::TakeDue(MonotonicTime now) {
  if (!Lasts(now)) return std::exchange(waiting_, {});
  const auto late = std::ranges::stable_partition(
      waiting_, [&](const Waiting& waiting) { return now < waiting.refuse_at; });
  std::vector<Waiting> due(std::make_move_iterator(late.begin()),
                           std::make_move_iterator(late.end()));
  waiting_.erase(late.begin(), late.end());
  return due;
}

}  // namespace eddy::node
