// PFCOUNT and PFMERGE: HyperLogLogs of several keys together.
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "model/types/structures/registers.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;

// `merges`: into the first key, which may have counted more by then, and joins what it is given.
RespSteps JoinCounted(Way way, std::vector<std::string> keys, bool merges) {
  types::Registers all;
  for (RespReads reads = way.ReadWhole(keys); !reads.done();) {
    const wire::ClientReply dump = co_await reads.Next();
    if (way.Failed(dump)) co_return;
    const WholeKey whole = WholeKeyIn(dump);
    const types::Type type = types::TypeNamed(whole.type);
    if (type == types::Type::kHyperLogLog && !whole.elements.empty()) {
      all.Join(whole.elements[0]);
    } else if (type != types::Type::kNone) {
      way.Error(type == types::Type::kString ? types::kNoHyperLogLog : types::kWrongType);
      co_return;
    }
  }
  if (!merges) {
    way.Integer(all.Estimate());
    co_return;
  }
  wire::ClientRequest join = way.Command(keys[0], {"EDDY.PFJOIN", all.Encode()});
  const auto joined = co_await way.Ask(std::move(join));
  way.Answer(joined[0]);
}

std::vector<std::string> KeysAfterName(const RespCall& call) {
  return {call.arguments.begin() + 1, call.arguments.end()};
}

void RespRunPfCount(const RespCall& call) {
  if (call.arguments.size() == 2) return RespRunOnKey(call);
  RunAtomically(call, JoinCounted, KeysAfterName(call), /*merges=*/false);
}

void RespRunPfMerge(const RespCall& call) {
  RunAtomically(call, JoinCounted, KeysAfterName(call), /*merges=*/true);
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
