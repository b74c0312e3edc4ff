#include "storage/verb.h"

#include "base/bytes.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "storage/features/voted/intent.h"
#include "storage/hints/hint_key.h"

namespace eddy::storage {

bool NeedsRoom(const StoreVerb& verb) {
  if (verb.uses_reserve) return false;
  if (std::holds_alternative<PutVerb>(verb.action)) return true;
  const auto* edit = std::get_if<EditVerb>(&verb.action);
  return edit != nullptr && NeedsRoom(edit->words);
}

bool NeedsRoom(const ParsedCommand& edit) {
  const auto grows = [](std::span<const std::string_view> words) {
    return !words.empty() &&
           (words.front() == kJoinCommand || types::MannerOf(words) == types::Manner::kGrows);
  };
  if (const auto hold = HoldIn(edit.unpacked())) return grows(hold->unpacked);
  const auto vote = VoteIn(edit.unpacked());
  const auto voted_on = vote ? UnpackWords(vote->words) : std::nullopt;
  return grows(voted_on ? *voted_on : edit.unpacked());
}

std::vector<RowName> RowsOf(const StoreVerb& verb) {
  std::vector<RowName> rows;
  if (const auto* glance = std::get_if<GlanceVerb>(&verb.action)) {
    for (ByteReader keys(glance->keys); !keys.AtEnd();) {
      rows.push_back({Space::kData, std::string(keys.Bytes())});
    }
  } else if (verb.hint_owner.has_value()) {
    rows.push_back({Space::kHints, EncodeHintKey(*verb.hint_owner, verb.key)});
  } else {
    rows.push_back({Space::kData, verb.key});
  }
  if (const auto* read = std::get_if<ReadVerb>(&verb.action)) {
    for (const NodeId owner : read->hint_owners) {
      rows.push_back({Space::kHints, EncodeHintKey(owner, verb.key)});
    }
  }
  return rows;
}

}  // namespace eddy::storage
