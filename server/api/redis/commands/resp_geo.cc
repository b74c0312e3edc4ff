// GEORADIUS .. STORE, GEOSEARCHSTORE and ZRANGESTORE: a search in one sorted set, then one write of
// what it has found.
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "model/types/reply.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;

// `found`: members and their scores in turns.
WholeKey MembersIn(const wire::ClientReply& found) {
  WholeKey members{.type = std::string(types::NameOf(types::Type::kSortedSet))};
  types::ReplyReader reader(found.result);
  reader.Next();
  while (const auto member = reader.Next()) {
    const auto score = reader.Next();
    if (!score) break;
    members.elements.emplace_back(member->text);
    members.elements.push_back(types::FormatScore(score->real));
  }
  return members;
}

RespSteps StoreMembers(Way way, wire::ClientRequest search, std::string to) {
  const auto found = co_await way.Ask(std::move(search));
  if (way.Failed(found)) co_return;
  const WholeKey members = MembersIn(found[0]);
  wire::ClientRequest load = LoadWhole(way.database(), to, members);
  const auto loaded = co_await way.Ask(std::move(load));
  if (!way.Failed(loaded)) way.Integer(static_cast<int64_t>(members.elements.size() / 2));
}

// The command on the key at this place among its words, with those that follow.
wire::ClientRequest Search(const RespCall& call, size_t key_at) {
  std::vector<std::string_view> words = {call.command.name};
  const auto more = call.arguments.subspan(key_at + 1);
  words.insert(words.end(), more.begin(), more.end());
  return Way::Command(call.client.database, call.arguments[key_at], words);
}

void RespRunGeoRadius(const RespCall& call) {
  wire::ClientRequest search = Search(call, 1);
  const auto to = RespStoredKey(call.command, call.arguments);
  if (!to) return call.pipeline.Run(std::move(search));
  RunAtomically(call, StoreMembers, std::move(search), std::string(*to));
}

void RespRunStoreFound(const RespCall& call) {
  RunAtomically(call, StoreMembers, Search(call, 2), std::string(call.arguments[1]));
}

}  // namespace

std::span<const RespCommand> RespGeoCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"GEORADIUS", -6, kStore | kMayStore, kOneKey, RespRunGeoRadius, "geo", "3.2.0",
       "Returns or stores the members within a radius of a point."},
      {"GEORADIUSBYMEMBER", -5, kStore | kMayStore, kOneKey, RespRunGeoRadius, "geo", "3.2.0",
       "Returns or stores the members within a radius of a member."},
      {"GEOSEARCHSTORE", -8, kStore | kCombines, kTwoKeys, RespRunStoreFound, "geo", "6.2.0",
       "Stores the members within a circle or a box."},
      {"ZRANGESTORE", -5, kStore | kCombines, kTwoKeys, RespRunStoreFound, "sorted-set", "6.2.0",
       "Stores members by rank, score or name."},
  });
  return kCommands;
}

}  // namespace eddy::server
