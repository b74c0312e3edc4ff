// MOVE: a key goes to another database.
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "node/bucket.h"
#include "server/resp/programs/resp_steps.h"
#include "server/resp/resp_handlers.h"

namespace eddy::server {

namespace {

RespSteps MoveKey(RespSteps::Way way, std::string key, uint32_t database) {
  std::vector<wire::ClientRequest> looks;
  looks.push_back(way.Command(key, {"EDDY.DUMP"}));
  looks.push_back(RespSteps::Way::Command(database, key, {"EXISTS"}));
  const auto found = co_await way.Ask(std::move(looks));
  if (way.Failed(found)) co_return;
  if (IsDumpOfNoKey(found[0]) || NumberIn(found[1]) != 0) {
    way.Integer(0);
    co_return;
  }
  // First there, then no more here: whoever is interrupted has it twice, and not lost.
  wire::ClientRequest load = LoadDumped(database, key, found[0]);
  const auto loaded = co_await way.Ask(std::move(load));
  if (way.Failed(loaded)) co_return;
  wire::ClientRequest remove = way.Command(key, {"DEL"});
  const auto deleted = co_await way.Ask(std::move(remove));
  if (!way.FailedMidway(deleted)) way.Integer(1);
}

void RespRunMove(const RespCall& call) {
  const auto database = types::ParseInteger(call.arguments[2]);
  if (!database) return call.Error(types::kNotAnInteger);
  if (*database < 0 || *database >= node::BucketTable::kRedisDatabases) {
    return call.Error("ERR DB index is out of range");
  }
  const uint32_t target = RespDatabaseAt(call.client.port, *database);
  if (target == call.client.database) {
    return call.Error("ERR source and destination objects are the same");
  }
  RunSteps(call, MoveKey, std::string(call.arguments[1]), target);
}

}  // namespace

std::span<const RespCommand> RespMoveCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"MOVE", 3, kWrite | kFast | kShows, kOneKey, RespRunMove, "generic", "1.0.0",
       "Moves a key to another database."},
  });
  return kCommands;
}

}  // namespace eddy::server
