// The commands on keys. What depends on what a key holds runs at its first owner
// (model/types/command.h); what only reads, or only writes, goes to any.
#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/types/expiry.h"
#include "node/routing/bucket.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

// The read has decided whether the key has expired. By this node's clock, a key could be absent
// before its log has deleted it, and present again for the next command.
void RenderValue(const wire::ClientReply& reply, RespWriter* writer) {
  if (reply.siblings.empty()) return writer->Null();
  writer->Bulk(reply.siblings.front().value);
}

// `words`: packed, about one key.
wire::ClientRequest Command(const RespCall& call, std::string_view key, std::string words) {
  wire::ClientRequest request = call.Request(key);
  if ((call.command.flags & RespCommand::kWrite) != 0) {
    request.action = wire::EditAction{.words = std::move(words)};
  } else {
    request.action = wire::GetAction{.words = std::move(words)};
  }
  return request;
}

wire::ClientRequest Put(const RespCall& call, std::string_view key, std::string_view value,
                        WallTime expires_at = lattice::Sibling::kNever) {
  wire::ClientRequest request = call.Request(key);
  request.action =
      wire::PutAction{.value = std::string(value), .context = {}, .expires_at = expires_at};
  return request;
}

// With a replicated log, a time to live counts from the entry's time, which only the leader knows.
void SetWithExpiry(const RespCall& call, std::string_view value, types::ExpiryUnit unit,
                   std::string_view number) {
  const std::string_view key = call.arguments[1];
  const auto when = types::ReadExpiry(call.command.name, number, unit, types::ExpirySign::kPositive,
                                      call.front.now().wall);
  if (!when) return call.Error(when.error());
  if (unit.absolute || !call.pipeline.has_log() || value.size() > call.options.value_bytes_max) {
    return call.pipeline.Run(Put(call, key, value, *when), RespRenderOk);
  }
  const std::array<std::string_view, 4> words = {"SET", value, unit.seconds ? "EX" : "PX", number};
  call.pipeline.Run(Command(call, key, PackWords(words)));
}

std::vector<wire::ClientRequest> PutsOfPairs(uint32_t database,
                                             std::span<const std::string_view> pairs) {
  std::vector<wire::ClientRequest> puts(pairs.size() / 2);
  for (size_t i = 0; i < puts.size(); ++i) {
    puts[i].bucket = node::BucketTable::RedisBucket(database);
    puts[i].key = pairs[2 * i];
    puts[i].action = wire::PutAction{.value = std::string(pairs[2 * i + 1]), .context = {}};
  }
  return puts;
}

// These steps rarely run, so they keep the pairs packed.
RespSteps PutAll(RespSteps::Way way, std::string pairs) {
  std::vector<wire::ClientRequest> puts = PutsOfPairs(way.database(), *UnpackWords(pairs));
  std::string().swap(pairs);
  const auto replies = co_await way.Ask(std::move(puts));
  if (!way.SomeFailed(replies)) way.Ok();
}

void RunOnEach(const RespCall& call, RespGather gather, std::string_view name) {
  constexpr size_t kKeysAtOnceMax = 4096;
  const auto keys = call.arguments.subspan(1);
  const std::string words = PackWords({&name, 1});
  const size_t at_once_max = call.pipeline.has_log() ? 1 : kKeysAtOnceMax;
  if ((keys.size() > at_once_max && !call.client.is_forwarded) || RespCanRunAtomically(call)) {
    auto make = [model = Command(call, {}, words),
                 names = std::vector<std::string>(keys.begin(), keys.end())](size_t index) mutable {
      wire::ClientRequest request = model;
      request.key = std::move(names[index]);
      return request;
    };
    return RespRunAtomically(call,
                             call.pipeline.StepsOfParts(gather, keys.size(), std::move(make)));
  }
  call.pipeline.Open(gather, keys.size());
  for (const std::string_view key : keys) call.pipeline.Add(Command(call, key, words));
}

}  // namespace

std::string RespWordsOnKey(const RespCall& call) {
  const auto key_at = static_cast<size_t>(call.command.first_key);
  const bool sees_key = (call.command.flags & RespCommand::kSeesKey) != 0;
  const auto arguments = call.arguments.subspan(sees_key ? key_at : key_at + 1);
  std::vector<std::string_view> words(1 + arguments.size(), call.command.name);
  std::ranges::copy(arguments, words.begin() + 1);
  return PackWords(words);
}

void RespRunOnKey(const RespCall& call) {
  const std::string_view key = call.arguments[static_cast<size_t>(call.command.first_key)];
  call.pipeline.Run(Command(call, key, RespWordsOnKey(call)));
}

static void RespRunGet(const RespCall& call) {
  wire::ClientRequest request = call.Request(call.arguments[1]);
  std::get<wire::GetAction>(request.action).wants_context = false;
  call.pipeline.Run(std::move(request), RenderValue);
}

static void RespRunSet(const RespCall& call) {
  const auto options = call.arguments.subspan(3);
  if (options.empty()) {
    return call.pipeline.Run(Put(call, call.arguments[1], call.arguments[2]), RespRenderOk);
  }
  const auto unit = types::ExpiryUnitOf(options[0]);
  if (!unit || options.size() != 2) return RespRunOnKey(call);
  SetWithExpiry(call, call.arguments[2], *unit, options[1]);
}

static void RespRunSetEx(const RespCall& call) {
  const types::ExpiryUnit unit{.seconds = call.command.name == "SETEX"};
  SetWithExpiry(call, call.arguments[3], unit, call.arguments[2]);
}

static void RespRunMSet(const RespCall& call) {
  const auto pairs = call.arguments.subspan(1);
  if (pairs.size() % 2 != 0) return call.WrongArity();
  if (RespCanRunAtomically(call)) {
    return RunAtomically(call, PutAll, PackWords(pairs));
  }
  std::vector<wire::ClientRequest> puts = PutsOfPairs(call.client.database, pairs);
  if (call.pipeline.has_log() && puts.size() > 1) {
    const size_t count = puts.size();
    auto make = [puts = std::move(puts)](size_t index) mutable { return std::move(puts[index]); };
    return call.pipeline.RunAlone(
        call.pipeline.StepsOfParts(RespGather::kAll, count, std::move(make)));
  }
  // These overlap with the connection's other commands, which steps do not.
  call.pipeline.Open(RespGather::kAll, puts.size());
  for (wire::ClientRequest& put : puts) call.pipeline.Add(std::move(put));
}

static void RespRunMGet(const RespCall& call) { RunOnEach(call, RespGather::kValues, "MGET"); }
static void RespRunDel(const RespCall& call) { RunOnEach(call, RespGather::kCount, "DEL"); }
static void RespRunExists(const RespCall& call) { RunOnEach(call, RespGather::kCount, "EXISTS"); }

std::span<const RespCommand> RespDataCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"DEL", -2, kWrite, kAllKeys, RespRunDel, "generic", "1.0.0", "Deletes keys."},
      {"EXISTS", -2, kRead, kAllKeys, RespRunExists, "generic", "1.0.0",
       "Counts how many of the given keys exist."},
      {"GET", 2, kRead, kOneKey, RespRunGet, "string", "1.0.0", "Returns the value of a key."},
      {"MGET", -2, kRead, kAllKeys, RespRunMGet, "string", "1.0.0",
       "Returns the values of several keys."},
      {"MSET", -3, kStore, KeyPlaces(1, -1, 2, 0), RespRunMSet, "string", "1.0.1",
       "Sets several keys."},
      {"PSETEX", 4, kStore, kOneKey, RespRunSetEx, "string", "2.6.0",
       "Sets a key with a time to live in milliseconds."},
      {"SET", -3, kStore, kOneKey, RespRunSet, "string", "1.0.0", "Sets a key."},
      {"SETEX", 4, kStore, kOneKey, RespRunSetEx, "string", "2.0.0",
       "Sets a key with a time to live in seconds."},
      {"TOUCH", -2, kRead, kAllKeys, RespRunExists, "generic", "3.2.1",
       "Counts how many of the given keys exist."},
      {"UNLINK", -2, kWrite | kFast, kAllKeys, RespRunDel, "generic", "4.0.0", "Deletes keys."},
  });
  return kCommands;
}

}  // namespace eddy::server
