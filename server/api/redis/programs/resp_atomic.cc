#include "server/api/redis/programs/resp_atomic.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "base/text/words.h"
#include "node/features/commands/write_size.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_access.h"

namespace eddy::server {

namespace {

constexpr size_t kAtomicKeysMax = 10'000;
// With a replicated log, a command has the limits of a transaction.
constexpr size_t kLoggedKeysMax = 50'000;
constexpr size_t kLoggedBytesMax = 2 * kValueBytesMax;
// Beyond kAtomicKeysMax, the default deadline could pass during the vote, with an unknown outcome.
constexpr Duration kDeadlineOfManyKeys = std::chrono::seconds(30);

std::vector<std::string> KeysOfCall(const RespCall& call) {
  const std::vector<RespKey> named = RespKeysOf(call.command, call.arguments);
  std::vector<std::string> keys;
  keys.reserve(named.size());
  for (const RespKey& key : named) keys.emplace_back(key.key);
  return keys;
}

// Whether BY or GET may name keys that are not among its arguments.
bool CallSortsByPattern(const RespCall& call) {
  return call.command.name.starts_with("SORT") &&
         std::ranges::any_of(call.arguments.subspan(2),
                             [](std::string_view word) { return word.contains('*'); });
}

bool CallIsForCache(const RespCall& call) {
  return call.clients.size_limits().Of(call.client.database).evicts();
}

// Whether nothing was written, and the steps may succeed where the program has failed.
bool NeedsSteps(const wire::ClientReply& reply, size_t keys, bool needs_no_room) {
  if (!reply.error) return RespSaysReplyIsTooLarge(reply.result);
  const Error& error = *reply.error;
  // So many keys may never fit into the leader's queue, or into one deadline.
  if (error.code == Code::kBusy || error.code == Code::kTimeout ||
      error.code == Code::kUnavailable) {
    return keys > kAtomicKeysMax;
  }
  // The patterns of SORT can name keys of other slots. A closed bucket refuses every program, but
  // allows reads and deletes.
  return error.code == Code::kTooLarge || error.reason == Reason::kCrossSlot ||
         (needs_no_room && error.code == Code::kInvalidArgument);
}

struct AtomicCommand {
  RespProgram program;
  std::vector<std::string> keys;
  bool needs_no_room = false;
  bool is_for_cache = false;
};

// Takes the command's words.
wire::ClientRequest TakeRequestOf(AtomicCommand* command) {
  wire::ClientRequest request = RespRequestOf(command->program, command->keys);
  command->program.commands.clear();
  if (command->keys.size() > kAtomicKeysMax) request.deadline = kDeadlineOfManyKeys;
  // It then takes no credit from the cache, and waits for no eviction.
  if (command->needs_no_room && command->is_for_cache) node::ForbidGrowth(&request);
  return request;
}

// Most pipelined commands run in a batch instead, so the request is built only here.
RespSteps SendAsProgram(RespSteps::Way way, AtomicCommand command, RespPipeline::Steps stepwise) {
  wire::ClientRequest request = TakeRequestOf(&command);
  const auto replies = co_await way.Ask(std::move(request));
  const wire::ClientReply& reply = replies[0];
  // A single key is that of a SORT, whose patterns can name any number.
  const size_t keys_max = command.keys.size() == 1 ? SIZE_MAX : command.keys.size();
  if (NeedsSteps(reply, keys_max, command.needs_no_room)) {
    stepwise(
        [own = std::move(way)](const RespPipeline::Write& write) mutable { own.Finish(write); });
  } else if (reply.error) {
    way.Failed(replies);
  } else {
    way.Finish([&](RespWriter* writer) { writer->Raw(reply.result); });
  }
}

void RunAsProgram(const RespCall& call, RespPipeline::Steps stepwise) {
  RespRunInOrder(call, RespProgramOf(call, {.commands = {PackWords(call.arguments)}}),
                 KeysOfCall(call), [&](RespProgram program, std::vector<std::string> keys) {
                   AtomicCommand command{.program = std::move(program),
                                         .keys = std::move(keys),
                                         .needs_no_room = RespNeedsNoRoom(call),
                                         .is_for_cache = CallIsForCache(call)};
                   return StepsOf(call, SendAsProgram, std::move(command), std::move(stepwise));
                 });
}

}  // namespace

bool RespCanRunAtomically(const RespCall& call) {
  if (call.client.is_forwarded || call.arguments.size() <= 2) return false;
  if (!call.pipeline.has_log() && RespNeedsNoRoom(call)) return false;
  size_t bytes = 0;
  for (const std::string_view word : call.arguments) bytes += word.size();
  const std::vector<RespKey> keys = RespKeysOf(call.command, call.arguments);
  if (keys.size() < 2 && !CallSortsByPattern(call)) return false;
  if (call.pipeline.has_log() && (RespNeedsNoRoom(call) || !CallIsForCache(call))) {
    for (const RespKey& key : keys) bytes += key.key.size();
    return keys.size() <= kLoggedKeysMax && bytes <= kLoggedBytesMax;
  }
  if (keys.size() > kAtomicKeysMax || bytes > kValueBytesMax) return false;
  const bool is_eventual = call.clients.eventual_databases.contains(call.client.database);
  return !is_eventual || RespLieTogether(call.client.database, KeysOfCall(call));
}

void RespRunAtomically(const RespCall& call, RespPipeline::Steps stepwise) {
  if (RespCanRunAtomically(call)) return RunAsProgram(call, std::move(stepwise));
  if (!call.pipeline.has_log() || !call.pipeline.is_pipelined()) {
    return call.pipeline.RunAlone(std::move(stepwise));
  }
  RespRunInOrder(
      call, RespProgramOf(call, {.commands = {PackWords(call.arguments)}}), KeysOfCall(call),
      [&](const RespProgram&, const std::vector<std::string>&) { return std::move(stepwise); },
      /*prefers_alone=*/true);
}

}  // namespace eddy::server
