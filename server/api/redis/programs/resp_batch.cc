#include "server/api/redis/programs/resp_batch.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/run.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

namespace {

constexpr std::string_view kBatchReplyMark = "=";

std::string CommandOfGetOrPut(const wire::ClientRequest& request) {
  if (const auto* get = std::get_if<wire::GetAction>(&request.action)) {
    return get->words.empty() ? PackWords(std::array<std::string_view, 1>{"GET"}) : get->words;
  }
  const auto& put = std::get<wire::PutAction>(request.action);
  if (put.expires_at == lattice::Sibling::kNever)
    return PackWords(std::array<std::string_view, 2>{"SET", put.value});
  const std::string until = std::to_string(put.expires_at.time_since_epoch().count());
  return PackWords(std::array<std::string_view, 4>{"SET", put.value, "PXAT", until});
}

bool BatchIsAsWatched(const RespProgram& batch, types::Overlay* keys) {
  return std::ranges::all_of(batch.watched, [&](const RespWatched& watched) {
    const auto agrees = [&](std::string_view command) {
      return keys->Run(watched.key, PackWords({&command, 1})) == watched.state;
    };
    return agrees("EXISTS") || agrees("EDDY.REVISION");
  });
}

// Whether a blocking command would overtake clients that are blocked on its keys.
bool HasEarlierWaiters(const node::ProgramInput& input, const RespProgram& program) {
  if (!input.has_waiters || program.commands.empty()) return false;
  const auto words = *UnpackWords(program.commands.front());
  return std::ranges::any_of(RespKeysOf(*FindRespCommand(words), words),
                             [&](const RespKey& key) { return input.has_waiters(key.key); });
}

// Nullopt: only its sender knows how to continue. With `waits_as`, the batch stops before it.
std::optional<node::ProgramOutput> RunBatchedProgram(const RespProgramHost& host,
                                                     const node::ProgramInput& input,
                                                     const RespProgram& batch,
                                                     std::string_view packed) {
  auto program = RespProgram::Unpack(packed);
  if (!program) return std::nullopt;
  if (program->may_block && HasEarlierWaiters(input, *program)) {
    return node::ProgramOutput{.reply = {}, .waits_as = ""};
  }
  program->may_grow = batch.may_grow;
  input.keys->set_seed(Hash64({}, input.keys->seed()));
  node::ProgramOutput output = RunRespCommands(host, input, *program);
  if (program->may_block && RespIsNull(output.reply)) output.waits_as = "";
  const bool lacks_input = input.keys->taken_back() && output.reply.starts_with("-EDDY");
  if (lacks_input || RespSaysReplyIsTooLarge(output.reply)) return std::nullopt;
  return output;
}

// Nullopt: it has to be sent by itself.
std::optional<node::ProgramOutput> RunBatchPart(const RespProgramHost& host,
                                                const node::ProgramInput& input,
                                                const RespProgram& batch, std::string_view packed) {
  ByteReader part(packed);
  const std::string_view key = part.Bytes();
  if (part.AtEnd()) return RunBatchedProgram(host, input, batch, /*packed=*/key);
  const std::string_view command = part.Bytes();
  const auto words = UnpackWords(command);
  if (!words || types::FindCommand(words->front()) == nullptr) return std::nullopt;
  node::ProgramOutput output;
  if (!batch.may_grow && types::MannerOf(*words) == types::Manner::kGrows) {
    types::ReplyWriter(&output.reply).Error(kRespOverLimit);
    return output;
  }
  output.reply = input.keys->Run(key, command, *words);
  if (const RespEvents& events = host.clients->events(); events.any()) {
    const wire::ClientRequest done = RespSteps::Way::Command(batch.database, key, *words);
    // Only the batches of MOVE have a condition.
    output.published =
        batch.watched.empty() ? events.Of(done, output.reply) : events.OfMove(done, output.reply);
  }
  return output;
}

}  // namespace

std::string RespBatchPartOf(const RespProgram& program) {
  const std::string packed = program.Pack();
  return PackWords(std::array<std::string_view, 1>{packed});
}

std::string RespBatchPartOf(const wire::ClientRequest& request) {
  if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) {
    return PackWords(std::array<std::string_view, 2>{request.key, edit->words});
  }
  const std::string command = CommandOfGetOrPut(request);
  return PackWords(std::array<std::string_view, 2>{request.key, command});
}

std::vector<std::string_view> RespRepliesInBatch(std::string_view reply) {
  if (!reply.starts_with(kBatchReplyMark)) return {};
  reply.remove_prefix(kBatchReplyMark.size());
  return UnpackWords(reply).value_or(std::vector<std::string_view>());
}

node::ProgramOutput RunRespBatch(const RespProgramHost& host, const node::ProgramInput& input,
                                 const RespProgram& batch) {
  if (!BatchIsAsWatched(batch, input.keys)) return {.reply = std::string(kRespBatchAborted)};
  const bool has_several = batch.parts.size() > 1;
  node::ProgramInput of_part = input;
  of_part.may_wait = false;
  // A script that is stopped comes again by itself, and then gets its full time.
  if (has_several)
    of_part.may_continue = [](Duration used) { return used < node::kTrialRunTimeMax; };

  const LuaInterpreter& lua = host.clients->lua();
  const MonotonicTime began = lua.now();
  node::ProgramOutput output{.reply = std::string(kBatchReplyMark)};
  const int64_t added_bytes_max = RespAddedBytesMax(input, batch);
  for (const std::string& part : batch.parts) {
    if (output.took > kRespBatchTimeMax || input.keys->added_bytes() > added_bytes_max ||
        output.reply.size() > host.clients->batch_limits.reply_bytes_max) {
      return output;
    }
    auto result = RunBatchPart(host, of_part, batch, part);
    if (result && result->waits_as) return output;
    // Without eviction even the last part must fit. Sent alone, it reserves what it needs.
    const RespSizeLimits::Limit& limit = host.clients->size_limits().Of(batch.database);
    const bool overfills =
        limit.bytes > 0 && !limit.evicts() && input.keys->added_bytes() > added_bytes_max;
    // The keys cannot undo one part without those before it.
    if (!result || overfills ||
        (has_several && (input.keys->taken_back() || result->reply.size() > kValueBytesMax))) {
      input.keys->TakeBack();
      return {.reply = std::string(kRespOneByOne)};
    }
    output.timed_out = result->timed_out;
    AppendBytes(&output.reply, result->reply);
    std::ranges::move(result->published, std::back_inserter(output.published));
    if (result->on_done) {
      output.on_done = [earlier = std::move(output.on_done), own = std::move(result->on_done)] {
        if (earlier) earlier();
        own();
      };
    }
    output.took = lua.now() - began;
  }
  if (!input.keys->taken_back()) output.id = batch.id;
  return output;
}

}  // namespace eddy::server
