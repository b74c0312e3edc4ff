#include "model/types/commands/key_request.h"

#include <fmt/format.h>

#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/run.h"

namespace eddy::types {

Result<KeyCommandWords> PackKeyCommand(std::vector<std::string> words) {
  const Command* const command = words.empty() ? nullptr : FindCommand(words.front());
  if (command == nullptr || command->name.starts_with("EDDY.")) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is no command on one key; examples are INCRBY, HINCRBY, HSET, "
                            "HDEL, SADD, SREM and EXPIRE, each without its key",
                            Quoted(words.empty() ? "" : words.front())));
  }
  words.front() = command->name;
  const std::vector<std::string_view> views(words.begin(), words.end());
  return KeyCommandWords{.words = PackWords(views),
                         .only_reads = MannerOf(command->name) == Manner::kLooks};
}

Status ErrorOfKeyCommand(std::string_view reply) {
  const auto first = ReplyReader(reply).Next();
  if (!first || first->kind != ReplyKind::kError) return {};
  std::string_view text = first->text;
  const bool is_conflict = text.starts_with("CONFLICT ") || text.starts_with("WRONGTYPE ");
  if (text.starts_with("ERR ") || text.starts_with("CONFLICT "))
    text.remove_prefix(text.find(' ') + 1);
  return Fail(is_conflict ? Code::kConflict : Code::kInvalidArgument,
              fmt::format("nothing done: {}", text));
}

}  // namespace eddy::types
