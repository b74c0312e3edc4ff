// What a restore asks of a node besides a plain RestoreAction (docs/reference/protocol.md). Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "base/words.h"
#include "model/record/causal_context.h"
#include "model/record/seen.h"
#include "wire/client_message.h"

namespace eddy::wire {

// As the first of GetAction::words, it marks the read as part of a restore. Such a read needs the
// right to restore, and also works on tables and lost buckets. Older nodes refuse it.
inline constexpr std::string_view kRestoreRead = "EDDY.RESTOREREAD";

inline bool IsRestoreRead(const ClientRequest& request) {
  const auto* const get = std::get_if<GetAction>(&request.action);
  return get != nullptr && !get->words.empty() && FirstWord(get->words) == kRestoreRead;
}

inline bool IsOfRestore(const ClientRequest& request) {
  return std::holds_alternative<RestoreAction>(request.action) || IsRestoreRead(request);
}

// Requires that the words begin with kRestoreRead.
inline void MakeOrdinaryRead(GetAction* get) {
  const auto words = UnpackWords(get->words);
  get->words = words && words->size() > 1 ? PackWords(std::span(*words).subspan(1)) : "";
}

// For ClientRequest::seen of a RestoreAction. A linearizable key then refuses the record with
// kConflict if it shows a value that `context` does not cover. Older nodes ignore the condition.
inline std::string RestoreCondition(const lattice::CausalContext& context) {
  return lattice::Seen{.context = context, .there = {}}.Encode();
}

}  // namespace eddy::wire
