#include "node/features/commands/transactions/key_trial.h"

#include <utility>

#include "base/hash.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/overlay.h"
#include "model/types/reply.h"

namespace eddy::node {

std::string KeyTrial::Run(std::string_view packed_words, std::string guess) {
  const size_t place = commands_.size();
  const bool is_known = IsExact() && place < tried_.size() && tried_[place].words == packed_words;
  commands_.push_back({.words = std::string(packed_words), .is_known = is_known});
  return is_known ? tried_[place].reply : std::move(guess);
}

std::string KeyTrial::Pack(bool only_writes) const {
  std::vector<types::Overlay::Edit> edits;
  for (size_t place = 0; place < commands_.size(); ++place) {
    const std::string& words = commands_[place].words;
    if (only_writes) {
      const auto reply = types::ReplyReader(tried_[place].reply).Next();
      const bool has_failed = reply && reply->kind == types::ReplyKind::kError;
      if (has_failed || types::MannerOf(*UnpackWords(words)) == types::Manner::kLooks) continue;
    }
    edits.push_back({.key = {}, .words = words, .random = Hash64(words, seed_ + place)});
  }
  std::vector<const types::Overlay::Edit*> all;
  all.reserve(edits.size());
  for (const types::Overlay::Edit& edit : edits) all.push_back(&edit);
  return all.empty() ? std::string() : types::PackEdits(all);
}

bool KeyTrial::Learn(std::string_view answer) {
  types::ReplyReader reader(answer);
  const auto list = reader.Next();
  if (!list || list->kind != types::ReplyKind::kArray || list->number != std::ssize(commands_)) {
    return false;
  }
  tried_ = std::exchange(commands_, {});
  for (Command& command : tried_) command.reply = reader.Next().value_or(types::ReplyValue()).text;
  ++rounds_;
  return true;
}

}  // namespace eddy::node
