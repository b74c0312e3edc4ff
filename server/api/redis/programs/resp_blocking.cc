#include "server/api/redis/programs/resp_blocking.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/programs/resp_wait.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_error.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

// Where the command says how long it waits, in seconds.
size_t TimeoutAt(const RespCall& call) {
  return call.command.keys_counted_at > 0 ? 1 : call.arguments.size() - 1;
}

// Zero: for ever. Answers the error, and returns nothing.
std::optional<Duration> TimeoutOf(const RespCall& call) {
  constexpr double kSecondsMax = 1e10;
  const auto seconds = types::ParseScore(call.arguments[TimeoutAt(call)]);
  if (!seconds) {
    call.Error("ERR timeout is not a float or out of range");
  } else if (*seconds > kSecondsMax) {
    call.Error("ERR timeout is out of range");
  } else if (*seconds < 0) {
    call.Error("ERR timeout is negative");
  } else {
    return std::chrono::milliseconds(static_cast<int64_t>(std::ceil(*seconds * 1000)));
  }
  return std::nullopt;
}

// --- Within a program

RespSteps TakeFirst(RespSteps::Way way, std::vector<std::string> keys, std::string command) {
  for (const std::string& key : keys) {
    wire::ClientRequest pop = way.Command(key, {command, "1"});
    const auto popped = co_await way.Ask(std::move(pop));
    if (way.Failed(popped)) co_return;
    types::ReplyReader reader(popped[0].result);
    const auto list = reader.Next();
    if (!list || list->kind == types::ReplyKind::kNoArray || list->number == 0) continue;
    const bool is_scored = list->kind == types::ReplyKind::kPairs;
    way.Finish([&](RespWriter* writer) {
      writer->Array(is_scored ? 3 : 2);
      writer->Bulk(key);
      writer->Bulk(reader.Next()->text);
      if (is_scored) writer->Double(types::FormatScore(reader.Next()->real));
    });
    co_return;
  }
  way.Finish([](RespWriter* writer) { writer->NoArray(); });
}

}  // namespace

void RespTry(const RespCall& call) {
  if (call.command.NamesStreams()) return RespTryXRead(call);
  if (!TimeoutOf(call)) return;
  // Without the B and the timeout.
  const std::string_view name = call.command.name.substr(1);
  std::vector<std::string_view> words(call.arguments.begin(), call.arguments.end());
  words.erase(words.begin() + static_cast<std::ptrdiff_t>(TimeoutAt(call)));
  words[0] = name;
  if (name.ends_with("MPOP") || RespMovesAnElement(call.command)) {
    const RespCommand& plain = *FindRespCommand(words);
    return plain.handler(
        {plain, words, call.front, call.pipeline, call.client, call.clients, call.options});
  }
  RunSteps(call, TakeFirst, std::vector<std::string>(words.begin() + 1, words.end()),
           std::string(name));
}

bool RespMovesAnElement(const RespCommand& command) {
  return command.name.ends_with("MOVE") || command.name.ends_with("PUSH");
}

bool RespIsNull(std::string_view reply) {
  return reply == "*-1\r\n" || reply == "$-1\r\n" || reply == "_\r\n";
}

bool RespIsToWait(const std::string& command, std::string_view reply, bool has_waited,
                  types::Overlay* keys) {
  if (RespIsNull(reply)) return true;
  if (!has_waited || !reply.starts_with("-WRONGTYPE")) return false;
  const auto words = *UnpackWords(command);
  const RespCommand& row = *FindRespCommand(words);
  // Its group went with the stream.
  if (row.name == "XREADGROUP") return false;
  if (!RespMovesAnElement(row)) return true;
  // There is something to move, and the list that it goes to is none.
  const std::string from = keys->Run(words[1], PackWords(std::vector<std::string_view>{"LLEN"}));
  return types::ReplyReader(from).Next()->kind == types::ReplyKind::kError;
}

std::string RespWaitsAs(const std::string& command, types::Overlay* keys) {
  auto words = *UnpackWords(command);
  const RespCommand& row = *FindRespCommand(words);
  if (!row.NamesStreams()) return command;
  const std::vector<RespKey> streams = RespKeysOf(row, words);
  std::vector<std::string> ends(streams.size());
  for (size_t i = 0; i < streams.size(); ++i) {
    std::string_view& id = words[words.size() - streams.size() + i];
    if (id != "$") continue;
    const std::string last = keys->Run(
        streams[i].key, PackWords(std::vector{std::string_view("EDDY.LAST"), streams[i].key}));
    const auto end = types::ReplyReader(last).Next();
    if (end && end->kind == types::ReplyKind::kBulk) id = ends[i] = end->text;
  }
  return PackWords(words);
}

std::string RespRivals(std::span<const std::string_view> words) {
  const RespCommand& command = *FindRespCommand(words);
  if (!command.NamesStreams()) return std::string(command.group);
  // Every reader gets all, and of a group one alone.
  const auto group =
      std::ranges::find_if(words, [](std::string_view word) { return WordIs(word, "GROUP"); });
  return command.name == "XREAD" ? std::string() : "group " + std::string(*std::next(group));
}

void RespGiveUpWait(RespClient* client) {
  if (client->waits != nullptr) client->waits->GiveUp();
}

static void RespRunBlocking(const RespCall& call) {
  const auto wait_max = TimeoutOf(call);
  if (!wait_max) return;
  std::vector<std::string> keys;
  for (const RespKey& key : RespKeysOf(call.command, call.arguments)) keys.emplace_back(key.key);
  // It says what is wrong.
  const bool lacks_side =
      call.command.keys_counted_at > 0 && keys.size() + 3 == call.arguments.size();
  if (keys.empty() || lacks_side) return RespTry(call);
  RespWaitFor(call, keys, *wait_max);
}

std::string RespDenialOfWait(Authority* authority, const RespClient& client,
                             const RespProgram& program) {
  if (client.pipeline->ending()) return std::string("NOAUTH ").append(kMustLogIn);
  const std::vector<std::string_view> words = *UnpackWords(program.commands[0]);
  return RespDenial(authority, RespAskerOf(client), *FindRespCommand(words), words);
}

void RespWaitFor(const RespCall& call, const std::vector<std::string>& keys, Duration wait_max,
                 const StreamFollowUp& follow_up) {
  RespPipeline::Steps wait = [client = &call.client, front = &call.front, keys, wait_max, follow_up,
                              authority = call.options.authority,
                              program =
                                  RespProgramOf(call, {.commands = {PackWords(call.arguments)}})](
                                 RespPipeline::Finish finish) mutable {
    // The rights may have changed while earlier commands of the pipeline ran.
    if (const std::string denied = RespDenialOfWait(authority, *client, program); !denied.empty()) {
      return finish([&](RespWriter* writer) { writer->Error(denied); });
    }
    std::make_shared<RespWait>(client, front, std::move(program), keys, wait_max, std::move(finish))
        ->Begin(follow_up);
  };
  // An invalidation follows the reads that were parsed before it, so they must not be blocked.
  if (RespTracking* const tracking = &call.clients.tracking(); tracking->ModeOf(call.client)) {
    tracking->BeginWait(call.client);
    return call.pipeline.RunAlone(
        [tracking, id = call.client.id, own = std::move(wait)](RespFinish finish) mutable {
          own([tracking, id, answer = std::move(finish)](const RespPipeline::Write& write) mutable {
            answer(write);
            tracking->EndWait(id);
          });
        });
  }
  if (!call.pipeline.has_log() || !call.pipeline.is_pipelined()) {
    return call.pipeline.RunAlone(std::move(wait));
  }
  RespRunInOrder(
      call, RespProgramOf(call, {.commands = {PackWords(call.arguments)}, .may_block = true}), keys,
      [&](const RespProgram&, const std::vector<std::string>&) { return std::move(wait); },
      /*prefers_alone=*/true);
}

static void RespRunClientUnblock(const RespCall& call) {
  const auto id = types::ParseInteger(call.arguments[2]);
  if (!id) return call.Error(types::kNotAnInteger);
  const bool by_error = call.arguments.size() == 4 && WordIs(call.arguments[3], "ERROR");
  if (call.arguments.size() > 4 ||
      (call.arguments.size() == 4 && !by_error && !WordIs(call.arguments[3], "TIMEOUT"))) {
    return call.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const auto& clients = call.clients.clients();
  const auto found = clients.find(static_cast<uint64_t>(*id));
  const bool waits = found != clients.end() && found->second->waits != nullptr;
  if (waits)
    found->second->waits->Unblock(by_error ? "UNBLOCKED client unblocked via CLIENT UNBLOCK" : "");
  call.pipeline.Answer().Integer(waits ? 1 : 0);
}

std::span<const RespCommand> RespBlockingCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"BLMOVE", 6, kStore | kHandsOn | kShows | kBlocks, kTwoKeys, RespRunBlocking, "list",
       "6.2.0", "Like LMOVE, but blocks until an element is available."},
      {"BLMPOP", -5, kWrite | kShows | kBlocks, KeyPlaces(0, 0, 0, 2), RespRunBlocking, "list",
       "7.0.0", "Like LMPOP, but blocks until an element is available."},
      {"BLPOP", -3, kWrite | kShows | kBlocks, KeyPlaces(1, -2, 1, 0), RespRunBlocking, "list",
       "2.0.0", "Pops the head of the first non-empty list, blocking until there is one."},
      {"BRPOP", -3, kWrite | kShows | kBlocks, KeyPlaces(1, -2, 1, 0), RespRunBlocking, "list",
       "2.0.0", "Pops the tail of the first non-empty list, blocking until there is one."},
      {"BRPOPLPUSH", 4, kStore | kHandsOn | kShows | kBlocks, kTwoKeys, RespRunBlocking, "list",
       "2.2.0", "Like RPOPLPUSH, but blocks until an element is available."},
      {"BZMPOP", -5, kWrite | kShows | kBlocks, KeyPlaces(0, 0, 0, 2), RespRunBlocking,
       "sorted-set", "7.0.0", "Like ZMPOP, but blocks until a member is available."},
      {"BZPOPMAX", -3, kWrite | kFast | kShows | kBlocks, KeyPlaces(1, -2, 1, 0), RespRunBlocking,
       "sorted-set", "5.0.0",
       "Pops the member with the highest score, blocking until there is one."},
      {"BZPOPMIN", -3, kWrite | kFast | kShows | kBlocks, KeyPlaces(1, -2, 1, 0), RespRunBlocking,
       "sorted-set", "5.0.0",
       "Pops the member with the lowest score, blocking until there is one."},
      {"CLIENT|UNBLOCK", -3, kDoor | kAdmin, kNoKeys, RespRunClientUnblock, "connection", "5.0.0",
       "Unblocks a client that waits in a blocking command."},
  });
  return kCommands;
}

}  // namespace eddy::server
