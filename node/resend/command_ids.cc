#include "node/resend/command_ids.h"

namespace eddy::node {

wire::CommandId CommandIds::Open(uint64_t key_hash) {
  uint64_t series = 0;
  auto window = windows_.try_emplace({key_hash, series}).first;
  while (window->second.closed >= kHeldBackMax && series + 1 < kSeriesMax) {
    window = windows_.try_emplace({key_hash, ++series}).first;
  }
  open_.emplace(++sequence_, window);
  window->second.is_closed.emplace(sequence_, false);
  return {.id = {life_ + series, sequence_}, .done_below = window->second.is_closed.begin()->first};
}

size_t CommandIds::Unconfirmed(uint64_t key_hash) const {
  for (uint64_t series = 0;; ++series) {
    const auto window = windows_.find({key_hash, series});
    if (window == windows_.end()) return 0;
    if (window->second.closed < kHeldBackMax || series + 1 == kSeriesMax) {
      return window->second.is_closed.size();
    }
  }
}

void CommandIds::Close(const wire::CommandId& command) {
  const auto found = open_.extract(command.id.sequence);
  if (found.empty()) return;
  auto& [is_closed, closed] = found.mapped()->second;
  is_closed[command.id.sequence] = true;
  for (++closed; !is_closed.empty() && is_closed.begin()->second; --closed) {
    is_closed.erase(is_closed.begin());
  }
  if (is_closed.empty()) windows_.erase(found.mapped());
}

}  // namespace eddy::node
