#include "server/api/redis/programs/resp_put_back.h"

#include <ranges>
#include <vector>

#include "base/text/words.h"
#include "model/types/structures/number.h"
#include "server/api/front.h"
#include "server/api/redis/programs/resp_batch.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_access.h"

namespace eddy::server {

namespace {

// The strings and scores in a reply that consists of nothing else but arrays.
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
std::vector<std::string_view> OppositeOfPop(std::span<const std::string_view> pop,
                                            std::string_view key) {
  const RespCommand& command = *FindRespCommand(pop);
  // NX, because a member that was added again meanwhile has the newer score.
  if (command.name.starts_with("BZ")) return {"ZADD", key, "NX"};
  const bool is_left = command.name == "BLMPOP"
                           ? WordIs(pop[3 + RespKeysOf(command, pop).size()], "LEFT")
                           : command.name == "BLPOP";
  return {is_left ? "LPUSH" : "RPUSH", key};
}

}  // namespace

bool RespPutBack(Front* front, const RespProgram& pop, std::string_view reply) {
  const auto words = UnpackWords(pop.commands.front());
  // A move answers with a single string.
  if (!words || FindRespCommand(*words)->NamesStreams() || !reply.starts_with('*') ||
      RespIsNull(reply)) {
    return false;
  }
  const std::vector<std::string_view> texts = TextsOfPopReply(reply);
  const std::string_view key = texts.front();
  std::vector<std::string_view> push = OppositeOfPop(*words, key);
  // Backwards, which restores a list's order, and puts each score before its member.
  push.insert(push.end(), texts.rbegin(), texts.rend() - 1);
  const RespProgram write{
      .database = pop.database, .user = pop.user, .from = pop.from, .commands = {PackWords(push)}};
  front->PutBack(RespRequestOf(write, {std::string(key)}));
  return true;
}

bool RespPutBack(Front* front, std::span<const RespBatchedPop> pops, std::string_view reply) {
  const std::vector<std::string_view> replies = RespRepliesInBatch(reply);
  bool has_taken = false;
  for (const auto& [index, part] : std::views::reverse(pops)) {
    const auto program = RespProgram::Unpack(FirstWord(part));
    if (!program || index >= replies.size()) continue;
    has_taken |= RespPutBack(front, *program, replies[index]);
  }
  return has_taken;
}

}  // namespace eddy::server
