#include "node/features/commands/transactions/unsettled_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "node/features/commands/request_kind.h"
#include "storage/features/log/log_row.h"
#include "storage/records/key.h"

namespace eddy::node {

void UnsettledKeys::Note(const std::string& key, uint64_t promised) {
  Difference& difference = differing_[key];
  difference.promised = std::max(difference.promised, promised);
  difference.due = true;
}

void UnsettledKeys::AskForRound(OpContext& context, std::string_view key, uint64_t promised) {
  const auto named = storage::DecodeKey(key);
  if (!named || !node_.buckets.Find(named->bucket).one_order() || storage::IsLogKey(key)) return;
  if (2 * node_.operations.size() > node_.options.operations_max) return;
  const std::string greater_than = std::to_string(promised);
  const std::vector<std::string_view> words = {kNewRoundCommand, greater_than};
  node_.router.Coordinate(context.now, {.to = ToNobody{}, .since = context.now.monotonic},
                          EditOf(named->bucket, named->key, PackWords(words)));
}

void UnsettledKeys::Tick(OpContext& context) {
  // A round that is refused finds a difference again, which would ask for the next one at once.
  constexpr Duration kPause = std::chrono::milliseconds(100);
  constexpr uint8_t kDoublingsMax = 4;
  const MonotonicTime now = context.now.monotonic;
  for (const Unsettled& read : std::exchange(context.inbox.unsettled, {})) {
    if (read.holder.empty()) {
      Note(read.key, read.promised);
    } else {
      transactions_.NoteBlocker(context, read.key, read.holder);
    }
  }
  std::erase_if(differing_, [&](const auto& pair) {
    return !pair.second.due && now >= pair.second.not_before;
  });
  for (auto& [key, difference] : differing_) {
    if (!difference.due || now < difference.not_before) continue;
    difference.due = false;
    // Between regions a round takes longer than the pause. If readers kept asking, the next round
    // would always have begun, and they would never find the key settled.
    const uint64_t before = std::exchange(difference.promised_when_asked, difference.promised);
    if (before != 0 && before < difference.promised && node_.topology.spans_regions() &&
        difference.rounds_in_vain < kDoublingsMax) {
      ++difference.rounds_in_vain;
    }
    difference.not_before = now + kPause * (1 << difference.rounds_in_vain);
    AskForRound(context, key, difference.promised);
  }
}

}  // namespace eddy::node
