#include "node/features/leaders/command_ids.h"

#include "storage/features/voted/command_order.h"

namespace eddy::node {

wire::CommandId CommandIds::Open(uint64_t key_hash, uint64_t lane) {
  uint64_t series = 0;
  auto window = windows_.try_emplace({key_hash, series}).first;
  while (window->second.closed >= kHeldBackMax && series + 1 < storage::kCommandSeriesMax) {
    window = windows_.try_emplace({key_hash, ++series}).first;
  }
  const uint64_t sequence = storage::CommandSequence(++number_, lane);
  open_.emplace(sequence, window);
  window->second.reply_bytes.emplace(sequence, std::nullopt);
  return {.id = {life_ + series, sequence},
          .done_below = window->second.reply_bytes.begin()->first};
}

size_t CommandIds::Unconfirmed(uint64_t key_hash) const {
  for (uint64_t series = 0;; ++series) {
    const auto window = windows_.find({key_hash, series});
    if (window == windows_.end()) return 0;
    if (window->second.closed < kHeldBackMax || series + 1 == storage::kCommandSeriesMax) {
      return window->second.reply_bytes.size();
    }
  }
}

std::optional<CommandIds::Done> CommandIds::Close(const wire::CommandId& command,
                                                  size_t reply_bytes) {
  // The ids of Next have their own series, whose sequences can equal those of Open.
  if (command.id.client - life_ >= storage::kCommandSeriesMax) return std::nullopt;
  const auto found = open_.extract(command.id.sequence);
  if (found.empty()) return std::nullopt;
  auto& [commands, closed] = found.mapped()->second;
  commands[command.id.sequence] = reply_bytes;
  ++closed;
  if (!commands.begin()->second) return std::nullopt;
  Done done{.key_hash = found.mapped()->first.first, .below = command.id};
  for (; !commands.empty() && commands.begin()->second; --closed) {
    done.below.sequence = commands.begin()->first + 1;
    done.reply_bytes += commands.begin()->second.value_or(0);
    commands.erase(commands.begin());
  }
  if (commands.empty()) windows_.erase(found.mapped());
  return done;
}

}  // namespace eddy::node
