#include "server/api/redis/programs/resp_program.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/text/base64.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "node/features/commands/write_size.h"
#include "node/routing/bucket.h"
#include "ring/token.h"
#include "server/api/redis/commands/resp_walk.h"
#include "server/api/redis/programs/resp_eval.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

namespace {

constexpr size_t kListsMax = 8;
// Enough for a program that stores its arguments, and little of a small database's credit.
constexpr uint32_t kFirstProgramReservation = 1024;

// Among the commands, and none of them: an older node refuses them.
constexpr std::string_view kPeekCommand = "EDDY.PEEK";
constexpr std::string_view kMayBlockCommand = "EDDY.MAYBLOCK";
constexpr std::string_view kListedCommand = "EDDY.LISTED";
constexpr std::string_view kListingCommand = "EDDY.LISTING";  // of the list before it
constexpr std::string_view kDigestedCommand = "EDDY.DIGESTED";
constexpr std::string_view kTrackedCommand = "EDDY.TRACKED";
constexpr std::string_view kOrderCommand = "EDDY.ORDER";
constexpr std::string_view kSubscriptionsCommand = "EDDY.SUBSCRIPTIONS";
constexpr std::string_view kPartsCommand = "EDDY.PARTS";
// Nodes of format 15 add it to commands such as MGET.
constexpr std::string_view kSmallKeysCommand = "EDDY.SMALL";

// A script cannot forge it (RespQuoteScriptReply).
constexpr std::string_view kDigestsLine = "-EDDYDIGESTS ";
constexpr size_t kDigestedKeysMax = 256;
constexpr std::string_view kReadsLine = "-EDDYREADS ";
// Beyond this the line names no keys, and the client empties its cache.
constexpr size_t kReadsLineBytesMax = size_t{1} << 20;

// Null: the client hears of its own writes.
const RespTrackingMode* NoLoopModeOf(const RespCall& call) {
  const RespTrackingMode* const mode = call.clients.tracking().ModeOf(call.client);
  return mode != nullptr && mode->no_loop ? mode : nullptr;
}

RespDigested DigestedFor(const RespCall& call, const RespProgram& program,
                         const std::vector<std::string>& keys) {
  static constexpr auto kOverwrites = std::to_array<std::string_view>(
      {"DEL", "GETDEL", "GETSET", "MSET", "PSETEX", "SET", "SETEX", "SETNX", "UNLINK"});
  const RespTrackingMode* const mode = call.clients.tracking().ModeOf(call.client);
  if (mode == nullptr || keys.size() > kDigestedKeysMax) return {};
  const bool is_broadcast = mode->keys == RespTrackingMode::Keys::kBroadcast;
  if (!mode->no_loop && (is_broadcast || !program.tracked || program.is_transaction)) return {};
  bool writes = false;
  bool derives = false;
  for (const std::string& packed : program.commands) {
    const RespCommand& command = *FindRespCommand(*UnpackWords(packed));
    const bool may_write = RespIsScript(command) ? !command.name.ends_with("_RO")
                                                 : (command.flags & RespCommand::kWrite) != 0;
    writes |= may_write;
    derives |= may_write && std::ranges::count(kOverwrites, command.name) == 0;
  }
  if (!writes) return {};
  // In the other modes Redis stops tracking a key that the client has changed, so a client cannot
  // rely on what it has cached of that key before.
  RespDigested digested{
      .keys = keys, .client = call.client.id, .needs_history = derives && is_broadcast};
  if (mode->no_loop) return digested;
  for (const std::string& key : keys) {
    digested.were_read.push_back(call.clients.tracking().HasRead(call.client, key));
  }
  return digested;
}

void BeginOwnWrites(const RespProgramHost& host, const RespProgram& program) {
  for (const std::string& key : program.digested.keys) {
    host.clients->tracking().own_writes().Begin({program.digested.client, program.database, key});
  }
}

// Removes the line from the start of the reply, and returns its packed words.
std::optional<std::string> TakeLineOfReply(std::string_view start, std::string* reply) {
  if (!reply->starts_with(start)) return std::nullopt;
  const size_t end = reply->find("\r\n");
  const auto line = std::string_view(*reply).substr(0, end).substr(start.size());
  std::string packed = DecodeBase64(line, Base64::kStandard).value_or("");
  reply->erase(0, end + 2);
  return packed;
}

bool ReportsToTracking(const RespProgram& program) {
  return program.tracked || !program.digested.keys.empty();
}

// Removes the keys that were read and the digests from the reply, and passes them on.
void EndTracked(const RespProgramHost& host, const RespProgram& program, std::string* reply) {
  if (const auto read = TakeLineOfReply(kReadsLine, reply); read && program.tracked) {
    host.clients->tracking().EndScript(
        *program.tracked, program.database,
        UnpackWords(*read).value_or(std::vector<std::string_view>()));
  }
  const std::string packed = TakeLineOfReply(kDigestsLine, reply).value_or("");
  std::vector<std::string_view> digests =
      UnpackWords(packed).value_or(std::vector<std::string_view>());
  const std::vector<std::string>& keys = program.digested.keys;
  std::string_view overwritten;
  if (digests.size() == 2 * keys.size() + 1) {
    overwritten = digests.back();
    digests.pop_back();
  }
  const std::vector<bool>& were_read = program.digested.were_read;
  if (digests.size() != 2 * keys.size() ||
      (!were_read.empty() && overwritten.size() != keys.size())) {
    digests.assign(2 * keys.size(), {});
    overwritten = {};
  }
  RespTracking& tracking = host.clients->tracking();
  for (size_t i = 0; i < keys.size(); ++i) {
    const OwnWrites::Key key{program.digested.client, program.database, keys[i]};
    const OwnWrites::Digests seen{std::string(digests[i]), std::string(digests[keys.size() + i])};
    const bool outdates_read =
        !were_read.empty() && seen.before != seen.after && (were_read[i] || overwritten[i] == '1');
    if (outdates_read) tracking.Invalidate(key);
    tracking.own_writes().End(key, seen, program.digested.needs_history,
                              host.front->now().monotonic);
  }
}

// The own writes of a program that may join a batch. They also end if it never does.
class BatchedOwnWrites {
 public:
  BatchedOwnWrites(const RespCall& call, const RespProgram& program)
      : host_{&call.front, &call.clients, call.options.authority} {
    program_.database = program.database;
    program_.digested = program.digested;
    program_.tracked = program.tracked;
    BeginOwnWrites(host_, program_);
  }
  ~BatchedOwnWrites() {
    std::string none;
    End(&none);
  }
  BatchedOwnWrites(const BatchedOwnWrites&) = delete;
  BatchedOwnWrites& operator=(const BatchedOwnWrites&) = delete;

  void End(std::string* reply) {
    if (!std::exchange(has_ended_, true)) EndTracked(host_, program_, reply);
  }

 private:
  const RespProgramHost host_;
  RespProgram program_;  // without its commands
  bool has_ended_ = false;
};

// Answers with what the program has answered, unless that lacks a script, a list of keys or room.
void FinishProgram(RespSteps::Way way, const RespProgramHost& host, const RespProgram& program,
                   const std::vector<std::string>& keys, const std::string& reply) {
  if (program.named != nullptr && reply == kRespLacksScript) {
    RespProgram again = program;
    again.commands[0] = RespInlineScript(program.commands[0], *std::exchange(again.named, nullptr));
    RespBringProgram(std::move(way), host, std::move(again), keys);
    return;
  }
  if (reply.starts_with(kRespReserveMore)) {
    const std::string_view number = std::string_view(reply).substr(kRespReserveMore.size());
    const auto needed = types::ParseInteger(number.substr(0, number.find('\r')));
    RespProgram again = program;
    // Twice as much, because the next run may add more than the last one.
    again.reserved_bytes = 2 * static_cast<uint32_t>(needed.value_or(INT32_MAX));
    RespBringProgram(std::move(way), host, std::move(again), keys);
    return;
  }
  if (program.on_commit && reply.starts_with('*') && !reply.starts_with("*-1")) program.on_commit();
  const auto pattern = RespPatternLackingIn(reply);
  if (!pattern) return way.Finish([&](RespWriter* writer) { writer->Raw(reply); });
  const auto outdated = std::ranges::find(program.listed, *pattern, &RespListed::pattern);
  const int tries = outdated == program.listed.end() ? 0 : outdated->tries;
  if (tries == kRespListingTriesMax) return way.TemporaryError(kRespListingFailed);
  if (tries == 0 && program.listed.size() >= kListsMax) {
    return way.Error(fmt::format(
        "ERR nothing written: a transaction or script can list keys by {} patterns at most",
        kListsMax));
  }
  auto visible =
      RespVisible(host.authority, {{program.user, program.from, true}, program.database});
  RespListKeys(std::move(way), *pattern, std::move(visible),
               [=](RespSteps::Way on, std::vector<std::string> found, uint64_t listing) {
                 RespProgram again = program;
                 std::erase_if(again.listed,
                               [&](const RespListed& each) { return each.pattern == *pattern; });
                 again.listed.push_back({*pattern, std::move(found), listing, tries + 1});
                 RespBringProgram(std::move(on), host, std::move(again), keys);
               });
}

}  // namespace

RespSteps RespBringProgram(RespSteps::Way way, RespProgramHost host, RespProgram program,
                           std::vector<std::string> keys) {
  if (keys.empty()) {
    const std::string packed = program.Pack();
    // It may need none, or say which.
    const Now now = way.front().now();
    types::Overlay nothing({}, {.now = now.wall},
                           static_cast<uint64_t>(way.front().moment().time_since_epoch().count()));
    const auto may_continue = [&nothing](Duration used) {
      return nothing.lacking().empty() || used < node::kTrialRunTimeMax;
    };
    node::ProgramOutput output = RunRespProgram(
        host, {.program = packed, .keys = &nothing, .now = now.wall, .may_continue = may_continue});
    keys = nothing.lacking();
    const bool has_log = host.clients->logged_databases.test(program.database);
    // Only a leader can hold a reply back until there is memory for it.
    const bool prefers_leader =
        !host.clients->closed_databases.test(program.database) &&
        ((has_log && !output.published.empty()) || output.reply.size() >= node::kLargeReplyBytes);
    if (keys.empty() && (prefers_leader || (has_log && RespPatternLackingIn(output.reply)))) {
      keys.emplace_back(kRespAnyKey);
    }
    if (keys.empty()) {
      if (output.on_done) output.on_done();
      for (wire::Publication& publication : output.published) {
        host.clients->channels().Deliver(publication.channel, publication.message,
                                         publication.sharded);
        way.front().Publish(std::move(publication));
      }
      FinishProgram(std::move(way), host, program, keys, output.reply);
      co_return;
    }
  }
  // Where no key is evicted, nothing would correct an estimate that was too low.
  const RespSizeLimits::Limit& limit = host.clients->size_limits().Of(program.database);
  if (limit.bytes > 0 && !limit.evicts() && program.may_grow && !program.reserved_bytes) {
    program.reserved_bytes = kFirstProgramReservation;
  }
  BeginOwnWrites(host, program);
  // Whether they must lie together the node knows.
  auto replies = co_await way.Ask(RespRequestOf(program, keys));
  if (ReportsToTracking(program)) EndTracked(host, program, &replies[0].result);
  if (replies[0].error) {
    if (replies[0].error->reason == Reason::kCrossSlot) {
      way.Error(kRespCrossSlot);
    } else {
      way.Failed(replies);
    }
    co_return;
  }
  FinishProgram(std::move(way), host, program, keys, replies[0].result);
}

std::string RespProgram::Pack() const {
  const std::string figures[] = {std::to_string(static_cast<int>(version)),
                                 std::to_string(database), std::to_string(is_transaction ? 1 : 0),
                                 std::to_string(watched.size())};
  std::vector<std::string_view> words = {figures[0], figures[1], figures[2],
                                         figures[3], user,       from};
  for (const RespWatched& each : watched) words.insert(words.end(), {each.key, each.state});
  std::vector<std::string> lists;
  for (const RespListed& each : listed) {
    std::vector<std::string_view> list = {kListedCommand, each.pattern};
    list.insert(list.end(), each.keys.begin(), each.keys.end());
    lists.push_back(PackWords(list));
    if (each.listing == 0) continue;
    std::string listing;
    AppendBigEndian64(&listing, each.listing);
    lists.push_back(PackWords(std::array<std::string_view, 2>{kListingCommand, listing}));
  }
  if (!digested.keys.empty()) {
    std::vector<std::string_view> list = {kDigestedCommand};
    list.insert(list.end(), digested.keys.begin(), digested.keys.end());
    lists.push_back(PackWords(list));
  }
  if (!parts.empty()) {
    std::vector<std::string_view> list = {kPartsCommand};
    list.insert(list.end(), parts.begin(), parts.end());
    lists.push_back(PackWords(list));
  }
  if (id != 0 || after != 0) {
    std::string ids;
    AppendBigEndian64(&ids, id);
    AppendBigEndian64(&ids, after);
    lists.push_back(PackWords(std::array<std::string_view, 2>{kOrderCommand, ids}));
  }
  if (subscriptions != 0) {
    std::string group;
    AppendBigEndian64(&group, subscriptions);
    lists.push_back(PackWords(std::array<std::string_view, 2>{kSubscriptionsCommand, group}));
  }
  if (tracked) lists.push_back(PackWords(std::array{kTrackedCommand}));
  if (may_block) lists.push_back(PackWords(std::array{kMayBlockCommand}));
  if (peeks) lists.push_back(PackWords(std::array{kPeekCommand}));
  words.insert(words.end(), lists.begin(), lists.end());
  words.insert(words.end(), commands.begin(), commands.end());
  const std::string reservation = reserved_bytes ? node::PackReservation(*reserved_bytes) : "";
  if (reserved_bytes) words.emplace_back(reservation);
  return PackWords(words);
}

std::optional<RespProgram> RespProgram::Unpack(std::string_view packed) {
  constexpr size_t kFixed = 6;
  const auto words = UnpackWords(packed);
  if (!words || words->size() < kFixed) return std::nullopt;
  const auto version = types::ParseInteger((*words)[0]);
  const auto database = types::ParseInteger((*words)[1]);
  const auto is_transaction = types::ParseInteger((*words)[2]);
  const auto watched = types::ParseInteger((*words)[3]);
  if (!version || !database || !is_transaction || !watched || *database < 0 || *watched < 0 ||
      std::cmp_greater(*database, node::BucketTable::kStandaloneDatabase) ||
      std::cmp_greater(*watched, (words->size() - kFixed) / 2)) {
    return std::nullopt;
  }
  RespProgram program{.version = *version == 3 ? RespVersion::k3 : RespVersion::k2,
                      .database = static_cast<uint32_t>(*database),
                      .user = std::string((*words)[4]),
                      .from = std::string((*words)[5]),
                      .is_transaction = *is_transaction != 0};
  size_t at = kFixed;
  for (int64_t left = *watched; left > 0; --left, at += 2) {
    program.watched.push_back({std::string((*words)[at]), std::string((*words)[at + 1])});
  }
  for (; at < words->size(); ++at) {
    // What has no row here was sent by a newer node, or by no door.
    const auto command = UnpackWords((*words)[at]);
    if (command && command->size() > 1 && command->front() == kListedCommand) {
      program.listed.push_back(
          {std::string((*command)[1]), {command->begin() + 2, command->end()}});
      continue;
    }
    if (command && command->front() == kListingCommand && !program.listed.empty()) {
      program.listed.back().listing = ByteReader(command->back()).BigEndian64();
      continue;
    }
    if (command && command->front() == kDigestedCommand) {
      program.digested.keys.assign(command->begin() + 1, command->end());
      continue;
    }
    if (command && command->size() == 2 && command->front() == kOrderCommand) {
      ByteReader ids((*command)[1]);
      program.id = ids.BigEndian64();
      program.after = ids.BigEndian64();
      continue;
    }
    if (command && command->front() == kSubscriptionsCommand) {
      program.subscriptions = ByteReader(command->back()).BigEndian64();
      continue;
    }
    if (command && command->front() == kTrackedCommand) {
      program.tracked = RespTracking::ScriptStart();
      continue;
    }
    if (command && command->front() == kMayBlockCommand) {
      program.may_block = true;
      continue;
    }
    if (command && command->size() == 1 && command->front() == kPeekCommand) {
      program.peeks = true;
      continue;
    }
    if (command && command->size() == 1 && command->front() == node::kNoGrowthMark) {
      program.may_grow = false;
      continue;
    }
    if (command && command->front() == node::kReserveMark) {
      program.reserved_bytes = node::UnpackReservation((*words)[at]);
      continue;
    }
    if (command && command->front() == kPartsCommand) {
      program.parts.assign(command->begin() + 1, command->end());
      continue;
    }
    if (command && command->front() == kSmallKeysCommand) {
      program.has_steps = true;
      continue;
    }
    const RespCommand* const row = command ? FindRespCommand(*command) : nullptr;
    if (row == nullptr || row->handler == nullptr || !row->TakesArguments(command->size()) ||
        !RespIsForPrograms(*row)) {
      return std::nullopt;
    }
    program.commands.emplace_back((*words)[at]);
  }
  return program;
}

std::string RespDigestsLine(std::span<const std::string> digests) {
  const std::vector<std::string_view> words(digests.begin(), digests.end());
  return fmt::format("{}{}\r\n", kDigestsLine, EncodeBase64(PackWords(words), Base64::kStandard));
}

std::string RespReadsLine(const std::set<std::string>& keys) {
  std::string packed = PackWords(std::vector<std::string_view>(keys.begin(), keys.end()));
  if (packed.size() > kReadsLineBytesMax) packed.clear();
  return fmt::format("{}{}\r\n", kReadsLine, EncodeBase64(packed, Base64::kStandard));
}

bool RespIsScript(const RespCommand& command) {
  return command.name.starts_with("EVAL") || command.name.starts_with("FCALL");
}

bool RespWalksKeys(const RespCommand& command) {
  return command.name == "KEYS" || command.name == "SCAN" || command.name == "FLUSHDB" ||
         command.name == "DBSIZE";
}

bool RespIsOnlyForTransactions(const RespCommand& command) {
  return command.name == "SCRIPT|LOAD" || command.name == "CLIENT|SETNAME";
}

bool RespIsForPrograms(const RespCommand& command) {
  static constexpr auto kOthers = std::to_array<std::string_view>(
      {"ECHO", "INFO", "PING", "PUBLISH", "SELECT", "SPUBLISH", "TIME", "UNWATCH"});
  const bool has_keys =
      command.first_key != 0 || command.keys_counted_at != 0 || command.NamesStreams();
  return (has_keys && command.group != "eddy") || RespWalksKeys(command) ||
         RespIsOnlyForTransactions(command) ||
         (command.name.starts_with("PUBSUB|") && !command.name.ends_with("HELP")) ||
         std::ranges::find(kOthers, command.name) != kOthers.end();
}

RespProgram RespProgramOf(const RespCall& call, RespProgram program) {
  program.version = call.pipeline.version();
  program.database = call.client.database;
  const Authority* const authority = call.options.authority;
  program.user = call.client.user;
  if (authority != nullptr)
    program.user = authority->NameToForward(RespAskerOf(call.client).caller);
  program.from = call.client.peer_address;
  return program;
}

bool RespLieTogether(uint32_t database, const std::vector<std::string>& keys) {
  const std::string bucket = node::BucketTable::RedisBucket(database);
  const auto slot_of = [&](const std::string& key) {
    return ring::SlotOf(ring::TokenOf(bucket, key));
  };
  return std::ranges::all_of(keys,
                             [&](const auto& key) { return slot_of(key) == slot_of(keys[0]); });
}

wire::ClientRequest RespRequestOf(const RespProgram& program,
                                  const std::vector<std::string>& keys) {
  return RespRequestOfViews(program, std::vector<std::string_view>(keys.begin(), keys.end()));
}

wire::ClientRequest RespRequestOfViews(const RespProgram& program,
                                       std::span<const std::string_view> keys) {
  const std::string packed = program.Pack();
  std::vector<std::string_view> words;
  words.reserve(2 + keys.size());
  words.push_back(node::kProgramCommand);
  words.emplace_back(packed);
  for (const std::string_view key : keys) words.push_back(key);
  return RespSteps::Way::Command(program.database, keys[0], words);
}

void RespRunProgram(const RespCall& call, RespProgram program, std::vector<std::string> keys) {
  program = RespProgramOf(call, std::move(program));
  const auto is_script = [](const std::string& packed) {
    return RespIsScript(*FindRespCommand(*UnpackWords(packed)));
  };
  RespTracking& tracking = call.clients.tracking();
  if (tracking.ModeOf(call.client) != nullptr && std::ranges::any_of(program.commands, is_script)) {
    program.tracked = tracking.BeginScript(call);
  }
  program.digested = DigestedFor(call, program, keys);
  const RespProgramHost host{
      .front = &call.front, .clients = &call.clients, .authority = call.options.authority};
  RespRunInOrder(call, std::move(program), std::move(keys),
                 [&](RespProgram own, std::vector<std::string> own_keys) {
                   return StepsOf(call, RespBringProgram, host, std::move(own),
                                  std::move(own_keys));
                 });
}

void RespRunInOrder(const RespCall& call, RespProgram program, std::vector<std::string> keys,
                    const RespStepsOfProgram& alone, bool prefers_alone) {
  size_t bytes = keys.size() * RespBatchLimits::kBytesOfKey;
  for (const std::string& command : program.commands) bytes += command.size();
  const bool reports = ReportsToTracking(program);
  if (!call.pipeline.MayBatch(bytes) || program.on_commit ||
      (reports && !call.pipeline.is_pipelined())) {
    return call.pipeline.RunAlone(alone(std::move(program), std::move(keys)));
  }
  // One without keys may need no leader.
  RespOrderedProgram ordered{.steps = nullptr,
                             .part = RespBatchPartOf(program),
                             .keys = keys,
                             .prefers_steps = prefers_alone || keys.empty(),
                             .may_block = program.may_block,
                             .may_grow = !RespNeedsNoRoom(call)};
  if (reports) {
    ordered.on_reply = [writes = std::make_unique<BatchedOwnWrites>(call, program)](
                           std::string* reply) { writes->End(reply); };
  }
  ordered.steps = alone(std::move(program), std::move(keys));
  call.pipeline.RunInOrder(std::move(ordered), (call.command.flags & RespCommand::kReadOnly) == 0);
}

bool RespNeedsNoRoom(const RespCall& call) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"DEL", "LMPOP", "PUBLISH", "SPUBLISH", "UNLINK", "XREADGROUP", "ZMPOP"});
  return (call.command.flags & RespCommand::kReadOnly) != 0 ||
         std::ranges::count(kNames, call.command.name) > 0 ||
         (call.command.name == "SORT" && RespKeysOf(call.command, call.arguments).size() == 1);
}

bool RespRunOwnWrite(const RespCall& call) {
  // These can use keys that a program cannot reach.
  static constexpr auto kApart = std::to_array<std::string_view>({"COPY", "MOVE", "SORT"});
  const RespCommand& command = call.command;
  const bool is_script = RespIsScript(command);
  const bool is_write = (command.flags & RespCommand::kWrite) != 0 &&
                        (command.flags & RespCommand::kBlocks) == 0 && RespIsForPrograms(command) &&
                        std::ranges::count(kApart, command.name) == 0;
  if (!(is_script || is_write) || NoLoopModeOf(call) == nullptr) return false;
  auto packed = is_script ? RespPackScript(call) : PackWords(call.arguments);
  if (!packed || packed->size() > kValueBytesMax) return false;
  std::vector<std::string> keys;
  for (const RespKey& key : RespKeysOf(command, call.arguments)) keys.emplace_back(key.key);
  if (is_script) std::erase(keys, "");
  if (keys.empty() || keys.size() > kDigestedKeysMax ||
      !RespLieTogether(call.client.database, keys)) {
    return false;
  }
  RespRunProgram(call, {.commands = {*std::move(packed)}}, std::move(keys));
  return true;
}

}  // namespace eddy::server
