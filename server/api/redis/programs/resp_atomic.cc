#include "server/api/redis/programs/resp_atomic.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/core.h>

#include "base/limits.h"
#include "base/text/words.h"
#include "node/features/commands/write_size.h"
#include "node/routing/bucket.h"
#include "ring/token.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_error.h"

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

bool CallIsInOneSlot(const RespCall& call, const std::vector<RespKey>& keys) {
  if (node::BucketTable::RedisBucket(call.client.database).starts_with(ring::kTogetherPrefix))
    return true;
  const uint16_t slot = ring::SlotOf(keys.front().key);
  return std::ranges::all_of(keys,
                             [&](const RespKey& key) { return ring::SlotOf(key.key) == slot; });
}

bool CallIsForCache(const RespCall& call) {
  return call.clients.size_limits().Of(call.client.database).evicts();
}

// Whether the steps are safe while other clients write between them.
bool MayRunStepwise(const RespCall& call) {
  // These treat each key by itself, only add, or bring conditions of their own.
  static constexpr auto kNames =
      std::to_array<std::string_view>({"COPY", "LMOVE", "MSET", "PFMERGE", "RPOPLPUSH"});
  if (RespNeedsNoRoom(call) || std::ranges::count(kNames, call.command.name) > 0) return true;
  const size_t keys = RespKeysOf(call.command, call.arguments).size();
  if (keys < 2 || call.command.name != "MSETEX") return keys < 2;
  return std::ranges::none_of(call.arguments.subspan(2 + 2 * keys), [](std::string_view option) {
    return WordIs(option, "NX") || WordIs(option, "XX");
  });
}

struct AtomicCommand {
  RespProgram program;
  std::vector<std::string> keys;
  bool needs_no_room = false;
  bool only_reads = false;
  bool is_for_cache = false;
  bool has_log = false;
  bool may_run_stepwise = false;
};

// Whether nothing was written, and the steps may succeed where the program has failed.
bool NeedsSteps(const wire::ClientReply& reply, const AtomicCommand& command) {
  if (!command.may_run_stepwise) return false;
  if (!reply.error) return RespSaysReplyIsTooLarge(reply.result);
  const Error& error = *reply.error;
  // Single deletes need no room on the leader's disk. Single reads would show several moments.
  if (!command.has_log && command.needs_no_room && !command.only_reads) {
    return error.code != Code::kUnknownOutcome;
  }
  // So many keys may never fit into the leader's queue, or into one deadline. A single key is that
  // of a SORT, whose patterns can name any number.
  if (error.code == Code::kBusy || error.code == Code::kTimeout ||
      error.code == Code::kUnavailable) {
    return command.keys.size() > kAtomicKeysMax || command.keys.size() == 1;
  }
  // The patterns of SORT can name keys of other slots. A closed bucket refuses every program, but
  // allows reads and deletes.
  return error.code == Code::kTooLarge || error.reason == Reason::kCrossSlot ||
         (command.needs_no_room && error.code == Code::kInvalidArgument);
}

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
  std::optional<wire::ClientRequest> second_try;
  if (command.only_reads && !command.has_log) second_try = request;
  auto replies = co_await way.Ask(std::move(request));
  // A read needs no leader, which may hang or be cut off.
  if (second_try && replies[0].error && RespIsTemporary(*replies[0].error)) {
    second_try->is_plain_batch = true;
    replies = co_await way.Ask(*std::move(second_try));
  }
  const wire::ClientReply& reply = replies[0];
  if (NeedsSteps(reply, command)) {
    stepwise(
        [own = std::move(way)](const RespPipeline::Write& write) mutable { own.Finish(write); });
  } else if (reply.error && reply.error->reason == Reason::kCrossSlot) {
    way.Error(kRespCrossSlot);
  } else if (reply.error) {
    way.Failed(replies);
  } else {
    way.Finish([&](RespWriter* writer) { writer->Raw(reply.result); });
  }
}

void RunAsProgram(const RespCall& call, RespPipeline::Steps stepwise) {
  RespRunInOrder(call, RespProgramOf(call, {.commands = {PackWords(call.arguments)}}),
                 KeysOfCall(call), [&](RespProgram program, std::vector<std::string> keys) {
                   AtomicCommand command{
                       .program = std::move(program),
                       .keys = std::move(keys),
                       .needs_no_room = RespNeedsNoRoom(call),
                       .only_reads = (call.command.flags & RespCommand::kReadOnly) != 0,
                       .is_for_cache = CallIsForCache(call),
                       .has_log = call.pipeline.has_log(),
                       .may_run_stepwise = MayRunStepwise(call)};
                   return StepsOf(call, SendAsProgram, std::move(command), std::move(stepwise));
                 });
}

}  // namespace

bool RespCanRunAtomically(const RespCall& call) {
  if (call.client.is_forwarded || call.arguments.size() <= 2) return false;
  size_t bytes = 0;
  for (const std::string_view word : call.arguments) bytes += word.size();
  const std::vector<RespKey> keys = RespKeysOf(call.command, call.arguments);
  if (keys.size() < 2 && !CallSortsByPattern(call)) return false;
  if (call.pipeline.has_log() && (RespNeedsNoRoom(call) || !CallIsForCache(call))) {
    for (const RespKey& key : keys) bytes += key.key.size();
    return keys.size() <= kLoggedKeysMax && bytes <= kLoggedBytesMax;
  }
  if (keys.size() > kAtomicKeysMax || bytes > kValueBytesMax) return false;
  // Reads and deletes are not worth the locks of a transaction across slots.
  const bool may_span_slots =
      !call.clients.eventual_databases.contains(call.client.database) && !RespNeedsNoRoom(call);
  return may_span_slots || CallIsInOneSlot(call, keys);
}

void RespRunAtomically(const RespCall& call, RespPipeline::Steps stepwise) {
  if (RespCanRunAtomically(call)) return RunAsProgram(call, std::move(stepwise));
  if (!call.client.is_forwarded && !MayRunStepwise(call)) {
    const bool is_eventual = call.clients.eventual_databases.contains(call.client.database);
    if (is_eventual && !CallIsInOneSlot(call, RespKeysOf(call.command, call.arguments))) {
      return call.Error(kRespCrossSlot);
    }
    return call.Error(fmt::format(
        "ERR nothing done: '{}' is too large to run atomically; send fewer or smaller keys",
        call.command.LowerName()));
  }
  if (!call.pipeline.has_log() || !call.pipeline.is_pipelined()) {
    return call.pipeline.RunAlone(std::move(stepwise));
  }
  RespRunInOrder(
      call, RespProgramOf(call, {.commands = {PackWords(call.arguments)}}), KeysOfCall(call),
      [&](const RespProgram&, const std::vector<std::string>&) { return std::move(stepwise); },
      /*prefers_alone=*/true);
}

}  // namespace eddy::server
