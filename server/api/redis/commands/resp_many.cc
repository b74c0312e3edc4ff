// Commands on several keys, as steps on one key each. Those that read and write run as a program
// (server/api/redis/programs/resp_atomic.h).
#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model/types/expiry.h"
#include "model/types/reply.h"
#include "node/routing/bucket.h"
#include "server/api/redis/commands/resp_move.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_reply.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;
using Keys = std::vector<std::string>;

constexpr std::string_view kNoSuchKey = "ERR no such key";

Keys KeysOf(std::span<const std::string_view> words) { return {words.begin(), words.end()}; }

std::vector<wire::ClientRequest> OfEach(Way* way, const Keys& keys, std::string_view command) {
  std::vector<wire::ClientRequest> requests;
  for (const std::string& key : keys) requests.push_back(way->Command(key, {command}));
  return requests;
}

// --- Under another name

struct RenameOptions {
  bool if_absent = false;
  // Without clearings, a very large key is replaced in one write only if it has been read.
  bool has_clearings = false;
};

RespSteps Rename(Way way, std::string from, std::string to, RenameOptions options) {
  const bool if_absent = options.if_absent;
  if (if_absent) {
    // A refusal needs none of the source's elements.
    std::vector<wire::ClientRequest> both = OfEach(&way, {from, to}, "EXISTS");
    const auto exist = co_await way.Ask(std::move(both));
    if (way.Failed(exist)) co_return;
    if (NumberIn(exist[0]) != 0 && NumberIn(exist[1]) != 0) co_return way.Integer(0);
  }
  const std::string_view look = if_absent || options.has_clearings ? "EXISTS" : "EDDY.DUMP";
  std::vector<wire::ClientRequest> looks = OfEach(&way, {from}, "EDDY.DUMP");
  looks.push_back(way.Command(to, {look}));
  const auto found = co_await way.Ask(std::move(looks));
  if (way.Failed(found)) co_return;
  if (IsDumpOfNoKey(found[0])) {
    way.Error(kNoSuchKey);
    co_return;
  }
  if (if_absent && NumberIn(found[1]) != 0) {
    way.Integer(0);
    co_return;
  }
  if (from != to && std::ranges::none_of(found, IsPlaceholderReply)) {
    wire::ClientRequest load = LoadDumped(way.database(), to, found[0]);
    const auto loaded = co_await way.Ask(std::move(load));
    if (way.Failed(loaded)) co_return;
    wire::ClientRequest remove = way.Command(from, {"DEL"});
    const auto deleted = co_await way.Ask(std::move(remove));
    if (way.FailedMidway(deleted)) co_return;
  }
  if_absent ? way.Integer(1) : way.Ok();
}

struct CopyOptions {
  uint32_t database = 0;
  bool replace = false;
  bool is_in_program = false;
};

RespSteps Copy(Way way, std::string from, std::string to, CopyOptions options) {
  if (!options.replace) {
    // A refusal needs none of the source's elements.
    wire::ClientRequest look = Way::Command(options.database, to, {"EXISTS"});
    const auto exists = co_await way.Ask(std::move(look));
    if (way.Failed(exists)) co_return;
    if (NumberIn(exists[0]) != 0) co_return way.Integer(0);
  }
  std::vector<wire::ClientRequest> looks = OfEach(&way, {from}, "EDDY.DUMP");
  looks.push_back(Way::Command(options.database, to, {"EXISTS"}));
  const auto found = co_await way.Ask(std::move(looks));
  if (way.Failed(found)) co_return;
  if (IsDumpOfNoKey(found[0]) || (NumberIn(found[1]) != 0 && !options.replace)) {
    way.Integer(0);
    co_return;
  }
  if (!options.replace && !options.is_in_program) {
    const auto creating = RespCreateIfAbsent(&way, options.database, to, found[0]);
    const wire::ClientReply created = co_await creating;
    if (created.result == kRespBatchAborted) co_return way.Integer(0);
    way.pipeline().NoteRequest(node::BucketTable::RedisBucket(options.database), to);
    way.pipeline().NoteWrite(created);
    if (!way.Failed(created)) way.Integer(1);
    co_return;
  }
  wire::ClientRequest load = LoadDumped(options.database, to, found[0]);
  const auto loaded = co_await way.Ask(std::move(load));
  if (!way.Failed(loaded)) way.Integer(1);
}

struct SetAllOptions {
  std::optional<bool> must_exist;
  std::vector<std::string> expiry = {};  // as options of SET
};

RespSteps SetAllIf(Way way, Keys pairs, SetAllOptions options) {
  // A single key does not run as a program, so SET itself has to test the condition.
  const bool is_single = options.must_exist.has_value() && pairs.size() == 2;
  if (options.must_exist.has_value() && !is_single) {
    Keys keys;
    for (size_t i = 0; i < pairs.size(); i += 2) keys.push_back(pairs[i]);
    const auto found = co_await way.Ask(OfEach(&way, keys, "EXISTS"));
    if (way.Failed(found)) co_return;
    if (std::ranges::count(found, *options.must_exist ? 0 : 1, NumberIn) > 0) {
      way.Integer(0);
      co_return;
    }
  }
  std::vector<wire::ClientRequest> sets;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    std::vector<std::string_view> words = {"SET", pairs[i + 1]};
    for (const std::string& word : options.expiry) words.emplace_back(word);
    if (is_single) words.emplace_back(*options.must_exist ? "XX" : "NX");
    sets.push_back(way.Command(pairs[i], words));
  }
  const auto set = co_await way.Ask(std::move(sets));
  if (way.SomeFailed(set)) co_return;
  const auto first = types::ReplyReader(set[0].result).Next();
  way.Integer(first && first->kind == types::ReplyKind::kNull ? 0 : 1);
}

// --- From one to another

RespSteps MoveMember(Way way, std::string from, std::string to, std::string member) {
  std::vector<wire::ClientRequest> looks;
  looks.push_back(way.Command(from, {"SISMEMBER", member}));
  looks.push_back(way.Command(to, {"SCARD"}));
  const auto found = co_await way.Ask(std::move(looks));
  if (IsFailedStep(found[1])) {
    // Without a source, the type of the target does not matter.
    wire::ClientRequest exists = way.Command(from, {"EXISTS"});
    const auto source = co_await way.Ask(std::move(exists));
    if (!source[0].error && NumberIn(source[0]) == 0) co_return way.Integer(0);
  }
  if (way.Failed(found)) co_return;
  if (NumberIn(found[0]) != 0 && from != to) {
    wire::ClientRequest add = way.Command(to, {"SADD", member});
    const auto added = co_await way.Ask(std::move(add));
    if (way.Failed(added)) co_return;
    wire::ClientRequest remove = way.Command(from, {"SREM", member});
    const auto removed = co_await way.Ask(std::move(remove));
    if (way.FailedMidway(removed)) co_return;
  }
  way.Integer(NumberIn(found[0]));
}

// --- From the first that has something

// Members with their scores are arrays of two here, in RESP2 as well.
void WritePopped(std::string_view reply, RespWriter* writer) {
  types::ReplyReader reader(reply);
  const auto list = reader.Next();
  if (list->kind != types::ReplyKind::kPairs) return RespWriteReply(reply, writer);
  writer->Array(static_cast<size_t>(list->number));
  for (int64_t i = 0; i < list->number; ++i) {
    writer->Array(2);
    writer->Bulk(reader.Next()->text);
    writer->Double(types::FormatScore(reader.Next()->real));
  }
}

RespSteps PopFromFirst(Way way, Keys keys, std::string command, std::string count) {
  for (const std::string& key : keys) {
    wire::ClientRequest pop = way.Command(key, {command, count});
    const auto popped = co_await way.Ask(std::move(pop));
    if (way.Failed(popped)) co_return;
    types::ReplyReader reader(popped[0].result);
    const auto list = reader.Next();
    if (!list || list->kind == types::ReplyKind::kNoArray || list->number == 0) continue;
    way.Finish([&](RespWriter* writer) {
      writer->Array(2);
      writer->Bulk(key);
      WritePopped(popped[0].result, writer);
    });
    co_return;
  }
  way.Finish([](RespWriter* writer) { writer->NoArray(); });
}

void RespRunRename(const RespCall& call) {
  const bool has_clearings = call.clients.logged_databases.test(call.client.database);
  RunAtomically(
      call, Rename, std::string(call.arguments[1]), std::string(call.arguments[2]),
      RenameOptions{.if_absent = call.command.name == "RENAMENX", .has_clearings = has_clearings});
}

void RespRunCopy(const RespCall& call) {
  CopyOptions options{.database = call.client.database, .is_in_program = call.client.is_forwarded};
  for (size_t at = 3; at < call.arguments.size(); ++at) {
    if (WordIs(call.arguments[at], "REPLACE")) {
      options.replace = true;
    } else if (WordIs(call.arguments[at], "DB") && at + 1 < call.arguments.size()) {
      const auto database = types::ParseInteger(call.arguments[++at]);
      if (!database) return call.Error(types::kNotAnInteger);
      if (*database < 0 || std::cmp_greater_equal(*database, node::BucketTable::kRedisDatabases)) {
        return call.Error("ERR DB index is out of range");
      }
      options.database = RespDatabaseAt(call.client.port, *database);
    } else {
      return call.SyntaxError();
    }
  }
  if (call.arguments[1] == call.arguments[2] && options.database == call.client.database) {
    return call.Error("ERR source and destination objects are the same");
  }
  auto steps =
      StepsOf(call, Copy, std::string(call.arguments[1]), std::string(call.arguments[2]), options);
  // A program stays in one database.
  if (options.database != call.client.database) return call.pipeline.RunAlone(std::move(steps));
  RespRunAtomically(call, std::move(steps));
}

void RespRunMSetNx(const RespCall& call) {
  const auto pairs = call.arguments.subspan(1);
  if (pairs.size() % 2 != 0) return call.WrongArity();
  RunAtomically(call, SetAllIf, KeysOf(pairs), SetAllOptions{.must_exist = false});
}

// numkeys key value ... [NX | XX] [EX seconds | PX ms | EXAT seconds | PXAT ms | KEEPTTL]
void RespRunMSetEx(const RespCall& call) {
  const int64_t count = types::ParseInteger(call.arguments[1]).value_or(0);
  if (count < 1) return call.Error("ERR invalid numkeys value");
  const auto words = call.arguments.subspan(2);
  if (std::cmp_greater(count, words.size() / 2))
    return call.Error("ERR wrong number of key-value pairs");
  const auto pairs = words.first(2 * static_cast<size_t>(count));
  SetAllOptions options;
  for (size_t at = pairs.size(); at < words.size(); ++at) {
    const auto unit = types::ExpiryUnitOf(words[at]);
    if ((WordIs(words[at], "NX") || WordIs(words[at], "XX")) && !options.must_exist.has_value()) {
      options.must_exist = WordIs(words[at], "XX");
    } else if (WordIs(words[at], "KEEPTTL") && options.expiry.empty()) {
      options.expiry.emplace_back(words[at]);
    } else if (unit && options.expiry.empty() && at + 1 < words.size()) {
      options.expiry = KeysOf(words.subspan(at, 2));
      const auto when = types::ReadExpiry(call.command.name, words[++at], *unit,
                                          types::ExpirySign::kPositive, call.front.now().wall);
      if (!when) return call.Error(when.error());
    } else {
      return call.SyntaxError();
    }
  }
  RunAtomically(call, SetAllIf, KeysOf(pairs), std::move(options));
}

void RespRunSMove(const RespCall& call) {
  RunAtomically(call, MoveMember, std::string(call.arguments[1]), std::string(call.arguments[2]),
                std::string(call.arguments[3]));
}

// LMPOP and ZMPOP: numkeys key ... LEFT | RIGHT | MIN | MAX [COUNT n]
void RespRunMPop(const RespCall& call) {
  if (types::ParseInteger(call.arguments[1]).value_or(0) < 1) {
    return call.Error("ERR numkeys should be greater than 0");
  }
  const auto keys = RespCountedKeys(call, 1);
  if (!keys) return;
  const auto rest = call.arguments.subspan(2 + keys->size());
  const bool of_lists = call.command.name == "LMPOP";
  if (rest.empty() || (rest.size() != 1 && rest.size() != 3)) return call.SyntaxError();
  const bool first = WordIs(rest[0], of_lists ? "LEFT" : "MIN");
  if (!first && !WordIs(rest[0], of_lists ? "RIGHT" : "MAX")) return call.SyntaxError();
  int64_t count = 1;
  if (rest.size() == 3) {
    const auto given = types::ParseInteger(rest[2]);
    if (!WordIs(rest[1], "COUNT")) return call.SyntaxError();
    if (!given || *given < 1) return call.Error("ERR count should be greater than 0");
    count = *given;
  }
  const std::string command =
      of_lists ? (first ? "LPOP" : "RPOP") : (first ? "ZPOPMIN" : "ZPOPMAX");
  RunAtomically(call, PopFromFirst, KeysOf(*keys), command, std::to_string(count));
}

}  // namespace

std::optional<std::span<const std::string_view>> RespCountedKeys(const RespCall& call, size_t at) {
  const auto count = types::ParseInteger(call.arguments[at]);
  const bool is_card = call.command.name == "SINTERCARD";
  if (is_card && count.value_or(0) < 1) {
    call.Error("ERR numkeys should be greater than 0");
    return std::nullopt;
  }
  if (!count || *count < 1) {
    call.Error(count ? "ERR at least 1 input key is needed for '" + call.command.LowerName() +
                           "' command"
                     : std::string(types::kNotAnInteger));
    return std::nullopt;
  }
  const auto rest = call.arguments.subspan(at + 1);
  if (std::cmp_greater(*count, rest.size())) {
    call.Error(is_card ? "ERR Number of keys can't be greater than number of args"
                       : types::kSyntaxError);
    return std::nullopt;
  }
  return rest.first(static_cast<size_t>(*count));
}

std::span<const RespCommand> RespMultiKeyCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"COPY", -3, kStore | kHandsOn, kTwoKeys, RespRunCopy, "generic", "6.2.0", "Copies a key."},
      {"LMPOP", -4, kWrite | kShows, KeyPlaces(0, 0, 0, 1), RespRunMPop, "list", "7.0.0",
       "Pops elements from the first non-empty list."},
      {"MSETEX", -4, kStore, KeyPlaces(0, 0, 2, 1), RespRunMSetEx, "string", "8.4.0",
       "Sets several keys and their expiry."},
      {"MSETNX", -3, kStore, KeyPlaces(1, -1, 2, 0), RespRunMSetNx, "string", "1.0.1",
       "Sets several keys if none of them exists."},
      {"RENAME", 3, kWrite | kHandsOn | kShows, kTwoKeys, RespRunRename, "generic", "1.0.0",
       "Renames a key."},
      {"RENAMENX", 3, kWrite | kFast | kHandsOn | kShows, kTwoKeys, RespRunRename, "generic",
       "1.0.0", "Renames a key if the new name is unused."},
      {"SMOVE", 4, kWrite | kFast | kHandsOn | kShows, kTwoKeys, RespRunSMove, "set", "1.0.0",
       "Moves a member from one set to another."},
      {"ZMPOP", -4, kWrite | kShows, KeyPlaces(0, 0, 0, 1), RespRunMPop, "sorted-set", "7.0.0",
       "Pops members from the first non-empty sorted set."},
  });
  return kCommands;
}

}  // namespace eddy::server
