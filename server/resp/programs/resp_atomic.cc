#include "server/resp/programs/resp_atomic.h"

#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "base/words.h"
#include "server/resp/programs/resp_program.h"
#include "server/resp/resp_access.h"

namespace eddy::server {

namespace {

// The node refuses a program with more keys.
constexpr size_t kAtomicKeysMax = 10'000;

std::vector<std::string> KeysOfCall(const RespCall& call) {
  std::vector<std::string> keys;
  for (const RespKey& key : RespKeysOf(call.command, call.arguments)) keys.emplace_back(key.key);
  return keys;
}

// Whether nothing was written, and the steps may succeed where the program has failed.
bool NeedsSteps(const Error& error, bool wants_small_keys) {
  // The patterns of SORT can name keys of other slots. A closed bucket refuses every program, but
  // allows reads and deletes.
  return error.code == Code::kTooLarge || error.reason == Reason::kCrossSlot ||
         (wants_small_keys && error.code == Code::kInvalidArgument);
}

RespSteps SendAsProgram(RespSteps::Way way, wire::ClientRequest program, bool wants_small_keys,
                        RespPipeline::Steps stepwise) {
  const auto replies = co_await way.Ask(std::move(program));
  const wire::ClientReply& reply = replies[0];
  if (!reply.error) {
    way.Finish([&](RespWriter* writer) { writer->Raw(reply.result); });
  } else if (NeedsSteps(*reply.error, wants_small_keys)) {
    stepwise(
        [own = std::move(way)](const RespPipeline::Write& write) mutable { own.Finish(write); });
  } else {
    way.Failed(replies);
  }
}

void RunAsProgram(const RespCall& call, RespProgram program, RespPipeline::Steps stepwise) {
  program.commands = {PackWords(call.arguments)};
  program = RespProgramOf(call, std::move(program));
  RunSteps(call, SendAsProgram, RespRequestOf(program, KeysOfCall(call)), program.wants_small_keys,
           std::move(stepwise));
}

}  // namespace

bool RespCanRunAtomically(const RespCall& call) {
  if (call.client.is_forwarded) return false;
  size_t bytes = 0;
  for (const std::string_view word : call.arguments) bytes += word.size();
  if (bytes > kValueBytesMax) return false;
  const std::vector<std::string> keys = KeysOfCall(call);
  if (keys.size() < 2 || keys.size() > kAtomicKeysMax) return false;
  const bool is_eventual = call.clients.eventual_databases.contains(call.client.database);
  return !is_eventual || RespLieTogether(call.client.database, keys);
}

void RespRunAtomically(const RespCall& call, RespPipeline::Steps stepwise) {
  if (!RespCanRunAtomically(call)) return call.pipeline.RunAlone(std::move(stepwise));
  RunAsProgram(call, {}, std::move(stepwise));
}

bool RespIsAtomicByLog(const RespCall& call) {
  return call.pipeline.has_log() && call.arguments.size() > 2 &&
         !call.clients.size_limits().Of(call.client.database).evicts() &&
         RespCanRunAtomically(call);
}

void RespRunAtomicallyByLog(const RespCall& call, RespPipeline::Steps stepwise) {
  if (!RespIsAtomicByLog(call)) return call.pipeline.RunAlone(std::move(stepwise));
  RunAsProgram(call, {.wants_small_keys = true}, std::move(stepwise));
}

}  // namespace eddy::server
