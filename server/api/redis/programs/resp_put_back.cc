#include "server/api/redis/programs/resp_put_back.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <vector>

#include "base/text/words.h"
#include "model/types/structures/number.h"
#include "server/api/front.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_access.h"

namespace eddy::server {

namespace {

// The strings and scores in a reply that consists of nothing else but arrays and sets.
std::vector<std::string_view> TextsOfPopReply(std::string_view reply) {
  constexpr std::string_view kLineEnd = "\r\n";
  std::vector<std::string_view> texts;
  while (!reply.empty()) {
    const char kind = reply.front();
    const std::string_view line = reply.substr(1, reply.find(kLineEnd) - 1);
    reply.remove_prefix(1 + line.size() + kLineEnd.size());
    if (kind == ',') {
      texts.push_back(line);
    } else if (kind == '$') {
      texts.push_back(reply.substr(0, static_cast<size_t>(types::ParseInteger(line).value_or(0))));
      reply.remove_prefix(texts.back().size() + kLineEnd.size());
    }
  }
  return texts;
}

// The words before the elements.
std::vector<std::string_view> OppositeOfPop(const RespCommand& command,
                                            std::span<const std::string_view> words,
                                            std::string_view key) {
  if (command.name == "SPOP") return {"SADD", key};
  // NX, because a member that was added again meanwhile has the newer score.
  if (command.name.contains('Z')) return {"ZADD", key, "NX"};
  bool is_left = command.name.ends_with("LPOP");
  if (command.name.ends_with("MPOP")) {
    const auto keys_at = static_cast<size_t>(command.keys_counted_at) + 1;
    is_left = WordIs(words[keys_at + RespKeysOf(command, words).size()], "LEFT");
  }
  return {is_left ? "LPUSH" : "RPUSH", key};
}

}  // namespace

bool RespIsPop(const RespCommand& command) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"BLMPOP", "BLPOP", "BRPOP", "BZMPOP", "BZPOPMAX", "BZPOPMIN", "LMPOP", "LPOP", "RPOP",
       "SPOP", "ZMPOP", "ZPOPMAX", "ZPOPMIN"});
  // Every command asks, and few have both flags.
  constexpr uint32_t kFlags = RespCommand::kWrite | RespCommand::kShows;
  return (command.flags & kFlags) == kFlags && std::ranges::binary_search(kNames, command.name);
}

bool RespPutBack(Front* front, const RespPop& pop, std::string_view reply) {
  const auto words = UnpackWords(pop.words);
  if (!words || reply.empty() || reply.starts_with('-') || RespIsNull(reply)) return false;
  const RespCommand& command = *FindRespCommand(*words);
  if (!RespIsPop(command)) return false;
  std::vector<std::string_view> texts = TextsOfPopReply(reply);
  // A command that takes several keys begins its reply with the one that it has used.
  if (!command.name.starts_with('B') && !command.name.ends_with("MPOP")) {
    texts.insert(texts.begin(), (*words)[1]);
  }
  if (texts.size() < 2) return false;
  const std::string_view key = texts.front();
  std::vector<std::string_view> push = OppositeOfPop(command, *words, key);
  // Backwards, which restores a list's order, and puts each score before its member.
  push.insert(push.end(), texts.rbegin(), texts.rend() - 1);
  RespProgram write;
  write.database = pop.database;
  write.from = kRespPutBackSender;
  write.commands = {PackWords(push)};
  front->PutBack(RespRequestOf(write, {std::string(key)}));
  return true;
}

}  // namespace eddy::server
