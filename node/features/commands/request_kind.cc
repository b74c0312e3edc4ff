#include "node/features/commands/request_kind.h"

#include <algorithm>

#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/key_steps.h"
#include "model/types/structures/number.h"
#include "node/features/commands/programs/program.h"
#include "node/inbox.h"

namespace eddy::node {

RequestKind DecodeEdit(std::string_view packed, bool linearizable) {
  const auto words = UnpackWords(packed);
  return words ? DecodeEdit(*words, linearizable) : UnknownCommand{};
}

RequestKind DecodeEdit(std::span<const std::string_view> words, bool linearizable) {
  if (words.empty()) return UnknownCommand{};
  const std::string_view name = words.front();
  if (name == types::kStepsCommand) return StepsCommand{};
  if (name == kProgramCommand) {
    if (words.size() < 2) return ProgramCommand{};
    return ProgramCommand{words[1], {words.begin() + 2, words.end()}};
  }
  if (name == kRestoredCommand) return RestoredCommand{};
  // Only an executor makes these, for its own store.
  if (name == types::kChunkEdit) return UnknownCommand{};
  if (linearizable) {
    if (name == kNewRoundCommand) {
      return NewRoundCommand{static_cast<uint64_t>(types::ParseInteger(words.back()).value_or(0))};
    }
    if (const auto hold = storage::HoldIn(words)) return *hold;
    if (const auto settle = storage::SettleIn(words)) return *settle;
  }
  const bool tends = name == types::kTend;
  const types::Manner manner = tends ? types::Manner::kShrinks : types::MannerOf(words);
  if (manner <= types::Manner::kLooks) return UnknownCommand{};
  return KeyCommand{.manner = manner,
                    .dots = types::DotsFor(words),
                    .locks = linearizable && WordIs(name, types::kLock),
                    .tends = tends};
}

}  // namespace eddy::node
