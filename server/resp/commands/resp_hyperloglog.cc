// PFCOUNT and PFMERGE: HyperLogLogs of several keys together.
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "model/types/registers.h"
#include "server/resp/programs/resp_atomic.h"
#include "server/resp/programs/resp_steps.h"
#include "server/resp/resp_handlers.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;

std::vector<wire::ClientRequest> DumpsOf(Way* way, const std::vector<std::string>& keys) {
  std::vector<wire::ClientRequest> dumps;
  for (const std::string& key : keys) dumps.push_back(way->Command(key, {"EDDY.DUMP"}));
  return dumps;
}

// Joins what the keys have counted; false: one of them is of another type, which was the answer.
bool JoinCounted(Way* way, const std::vector<wire::ClientReply>& dumps, types::Registers* all) {
  for (const wire::ClientReply& dump : dumps) {
    const WholeKey whole = WholeKeyIn(dump);
    const types::Type type = types::TypeNamed(whole.type);
    if (type == types::Type::kHyperLogLog && !whole.elements.empty()) {
      all->Join(whole.elements[0]);
    } else if (type != types::Type::kNone) {
      way->Error(type == types::Type::kString ? types::kNoHyperLogLog : types::kWrongType);
      return false;
    }
  }
  return true;
}

RespSteps CountTogether(Way way, std::vector<std::string> keys) {
  const auto dumps = co_await way.Ask(DumpsOf(&way, keys));
  if (way.Failed(dumps)) co_return;
  types::Registers all;
  if (JoinCounted(&way, dumps, &all)) way.Integer(all.Estimate());
}

// Into the first, which may have counted more by then: it joins what it is given.
RespSteps MergeCounted(Way way, std::vector<std::string> keys) {
  const auto dumps = co_await way.Ask(DumpsOf(&way, keys));
  if (way.Failed(dumps)) co_return;
  types::Registers all;
  if (!JoinCounted(&way, dumps, &all)) co_return;
  wire::ClientRequest join = way.Command(keys[0], {"EDDY.PFJOIN", all.Encode()});
  const auto joined = co_await way.Ask(std::move(join));
  way.Answer(joined[0]);
}

std::vector<std::string> KeysAfterName(const RespCall& call) {
  return {call.arguments.begin() + 1, call.arguments.end()};
}

void RespRunPfCount(const RespCall& call) {
  if (call.arguments.size() == 2) return RespRunOnKey(call);
  RunAtomicallyByLog(call, CountTogether, KeysAfterName(call));
}

void RespRunPfMerge(const RespCall& call) {
  RunAtomically(call, MergeCounted, KeysAfterName(call));
}

}  // namespace

std::span<const RespCommand> RespHyperLogLogCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"PFCOUNT", -2, kReadOnly, kAllKeys, RespRunPfCount, "hyperloglog", "2.8.9",
       "Estimates the number of distinct elements."},
      {"PFMERGE", -2, kStore | kCombines, kAllKeys, RespRunPfMerge, "hyperloglog", "2.8.9",
       "Merges HyperLogLogs into a key."},
  });
  return kCommands;
}

}  // namespace eddy::server
