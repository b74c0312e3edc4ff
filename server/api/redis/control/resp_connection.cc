// The commands about the connection itself. They act when they are read, while their replies wait
// for their turn.
#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "server/api/redis/control/resp_info.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_health.h"

namespace eddy::server {

namespace {

constexpr size_t kNameBytesMax = 256;

void RunSwitch(const RespCall& call, bool RespClient::* flag) {
  if (WordIs(call.arguments[2], "ON")) {
    call.client.*flag = true;
  } else if (WordIs(call.arguments[2], "OFF")) {
    call.client.*flag = false;
  } else {
    return call.SyntaxError();
  }
  call.Ok();
}

// A TYPE of CLIENT LIST and CLIENT KILL. No client of Eddy is a master or a replica.
enum class ClientType : uint8_t { kNormal, kPubSub, kReplication };

std::optional<ClientType> ParseClientType(std::string_view word) {
  if (WordIs(word, "NORMAL")) return ClientType::kNormal;
  if (WordIs(word, "PUBSUB")) return ClientType::kPubSub;
  if (WordIs(word, "MASTER") || WordIs(word, "REPLICA") || WordIs(word, "SLAVE")) {
    return ClientType::kReplication;
  }
  return std::nullopt;
}

ClientType TypeOfClient(const RespCall& call, const RespClient& client) {
  return call.clients.channels().CountOf(&client) > 0 ? ClientType::kPubSub : ClientType::kNormal;
}

// Which connections CLIENT KILL means.
struct KillFilter {
  std::optional<uint64_t> id;
  std::optional<std::string_view> address;
  std::optional<std::string_view> local_address;
  std::optional<std::string_view> user = {};
  std::optional<ClientType> type = {};
  int64_t age_seconds_min = 0;
  bool skip_self = true;

  bool Matches(const RespClient& client, const RespCall& call) const {
    const auto age = std::chrono::duration_cast<std::chrono::seconds>(call.front.now().monotonic -
                                                                      client.connected_at);
    return (!id || client.id == *id) && (!address || client.peer_address == *address) &&
           (!local_address || client.local_address == *local_address) &&
           (!user || (client.user.empty() ? kDefaultUser : client.user) == *user) &&
           (!type || TypeOfClient(call, client) == *type) && age.count() >= age_seconds_min &&
           !(skip_self && &client == &call.client);
  }
};

std::optional<KillFilter> ParseKillFilter(const RespCall& call) {
  const auto words = call.arguments.subspan(2);
  if (words.size() == 1) {
    return KillFilter{.id = {}, .address = words[0], .local_address = {}, .skip_self = false};
  }
  KillFilter filter;
  for (size_t at = 0; at < words.size(); at += 2) {
    if (at + 1 == words.size()) return std::nullopt;
    const std::string_view value = words[at + 1];
    if (WordIs(words[at], "ID")) {
      const auto id = types::ParseInteger(value);
      if (!id || *id <= 0) return std::nullopt;
      filter.id = static_cast<uint64_t>(*id);
    } else if (WordIs(words[at], "ADDR")) {
      filter.address = value;
    } else if (WordIs(words[at], "LADDR")) {
      filter.local_address = value;
    } else if (WordIs(words[at], "MAXAGE")) {
      filter.age_seconds_min = types::ParseInteger(value).value_or(0);
      if (filter.age_seconds_min <= 0) return std::nullopt;
    } else if (WordIs(words[at], "USER")) {
      filter.user = value;
    } else if (WordIs(words[at], "TYPE") && ParseClientType(value)) {
      filter.type = ParseClientType(value);
    } else if (WordIs(words[at], "SKIPME") && (WordIs(value, "YES") || WordIs(value, "NO"))) {
      filter.skip_self = WordIs(value, "YES");
    } else {
      return std::nullopt;
    }
  }
  return filter;
}

struct HelloOptions {
  RespVersion version;
  std::optional<std::string_view> name;
};

// Answers the error, and returns nothing, for a greeting that cannot be met; it then changes
// nothing.
std::optional<HelloOptions> ParseHello(const RespCall& call) {
  const auto words = call.arguments;
  HelloOptions options{.version = call.pipeline.version(), .name = {}};
  const auto fail = [&](std::string_view error) {
    call.Error(error);
    return std::nullopt;
  };
  if (words.size() > 1) {
    const auto version = types::ParseInteger(words[1]);
    if (!version) return fail("ERR Protocol version is not an integer or out of range");
    if (*version != 2 && *version != 3) return fail("NOPROTO unsupported protocol version");
    options.version = *version == 2 ? RespVersion::k2 : RespVersion::k3;
  }
  for (size_t at = 2; at < words.size(); ++at) {
    if (WordIs(words[at], "AUTH") && at + 2 < words.size()) {
      if (!RespLogIn(call, words[at + 1], words[at + 2])) return std::nullopt;
      at += 2;
      continue;
    }
    if (!WordIs(words[at], "SETNAME") || ++at == words.size()) {
      return fail("ERR Syntax error in HELLO");
    }
    if (!RespIsClientName(words[at])) {
      return fail("ERR Client names cannot contain spaces, newlines or special characters.");
    }
    options.name = words[at];
  }
  return options;
}

// Redis Cluster answers PING without a quorum, and its clients learn of that from CLUSTER commands.
std::string RefusalOfPing(const RespCall& call) {
  if (call.client.is_forwarded || call.client.port == RespPort::kSentinel) return {};
  return call.client.port == RespPort::kStandalone
             ? RespUnhealthyText(&call.front, call.client.database)
             : RespNotReadyText(&call.front);
}

void RespRunPing(const RespCall& call) {
  if (call.arguments.size() > 2) return call.WrongArity();
  RespWriter writer = call.pipeline.Answer();
  const bool has_text = call.arguments.size() == 2;
  // A subscriber of RESP2 expects nothing but messages, so it looks like one.
  if (writer.version() == RespVersion::k2 && call.clients.channels().CountOf(&call.client) > 0) {
    writer.Array(2);
    writer.Bulk("pong");
    writer.Bulk(has_text ? call.arguments[1] : "");
  } else if (const std::string refusal = RefusalOfPing(call); !refusal.empty()) {
    // rueidis sends PING behind UNSUBSCRIBE, and panics at any other error that does not name it.
    writer.Error(refusal.starts_with("LOADING") ? refusal : refusal + " (reply to 'ping')");
  } else if (has_text) {
    writer.Bulk(call.arguments[1]);
  } else {
    writer.Simple("PONG");
  }
}

void RespRunEcho(const RespCall& call) { call.pipeline.Answer().Bulk(call.arguments[1]); }

void RespRunOk(const RespCall& call) { call.Ok(); }

void RespRunReplicaOf(const RespCall& call) {
  if (WordIs(call.arguments[1], "NO") && WordIs(call.arguments[2], "ONE")) return call.Ok();
  call.Error("ERR a node cannot follow another server; to copy its keys, use eddyctl import");
}

void RespRunQuit(const RespCall& call) { call.pipeline.AnswerAndClose("+OK\r\n"); }

void RespRunReset(const RespCall& call) {
  call.client.name.clear();
  call.client.user =
      call.options.authority == nullptr ? kDefaultUser : call.options.authority->UserOf({});
  call.client.no_evict = false;
  call.client.no_touch = false;
  call.client.database = RespDatabaseAt(call.client.port, 0);
  call.client.replies_off = false;
  call.pipeline.set_silent(false);
  call.client.transaction.reset();
  call.client.is_monitor = false;
  call.clients.monitors().Remove(&call.client);
  call.clients.channels().Leave(&call.client);
  call.clients.tracking().End(call.client);
  call.pipeline.set_version(RespVersion::k2);
  call.pipeline.Answer().Simple("RESET");
}

void RespRunSelect(const RespCall& call) {
  const auto index = types::ParseInteger(call.arguments[1]);
  if (!index) return call.Error(types::kNotAnInteger);
  if (*index < 0 || std::cmp_greater_equal(*index, node::BucketTable::kRedisDatabases)) {
    return call.Error("ERR DB index is out of range");
  }
  call.client.database = RespDatabaseAt(call.client.port, *index);
  RespTracking& tracking = call.clients.tracking();
  tracking.ModeOf(call.client) == nullptr ? call.Ok() : tracking.Select(call);
}

void RespRunHello(const RespCall& call) {
  const auto options = ParseHello(call);
  if (!options) return;
  // It is for who has not logged in, and yet says who this is.
  if (call.options.authority != nullptr) {
    const Status ok =
        call.options.authority->CheckLoggedIn(RespAskerOf(call.client).caller, "hello");
    if (!ok) return call.Error(RespDenialText(ok.error()));
  }
  call.pipeline.set_version(options->version);
  if (options->name) call.client.name = *options->name;
  RespWriter writer = call.pipeline.Answer();
  writer.Map(7);
  writer.Bulk("server");
  writer.Bulk("redis");
  writer.Bulk("version");
  writer.Bulk(kRespRedisVersion);
  writer.Bulk("proto");
  writer.Integer(static_cast<int64_t>(options->version));
  writer.Bulk("id");
  writer.Integer(static_cast<int64_t>(call.client.id));
  writer.Bulk("mode");
  writer.Bulk(RespModeOf(call.client.port));
  writer.Bulk("role");
  writer.Bulk(RespUnhealthyText(&call.front, call.client.database).empty() ? "master" : "replica");
  writer.Bulk("modules");
  writer.Array(0);
}

void RespRunClientId(const RespCall& call) {
  call.pipeline.Answer().Integer(static_cast<int64_t>(call.client.id));
}

void RespRunClientGetName(const RespCall& call) {
  RespWriter writer = call.pipeline.Answer();
  if (call.client.name.empty()) return writer.Null();
  writer.Bulk(call.client.name);
}

void RespRunClientSetName(const RespCall& call) {
  if (!RespIsClientName(call.arguments[2])) {
    return call.Error("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  call.client.name = call.arguments[2];
  call.Ok();
}

void RespRunClientSetInfo(const RespCall& call) {
  const std::string_view value = call.arguments[3];
  if (!RespIsClientName(value)) {
    return call.Error(fmt::format("ERR {} cannot contain spaces, newlines or special characters.",
                                  call.arguments[2].substr(0, kNameBytesMax)));
  }
  if (WordIs(call.arguments[2], "LIB-NAME")) {
    call.client.library_name = value;
  } else if (WordIs(call.arguments[2], "LIB-VER")) {
    call.client.library_version = value;
  } else {
    return call.Error(
        fmt::format("ERR Unrecognized option '{}'", call.arguments[2].substr(0, kNameBytesMax)));
  }
  call.Ok();
}

void RespRunClientInfo(const RespCall& call) {
  call.pipeline.Answer().Verbatim(
      RespClientLine(call.client, call.clients.channels(), call.front.now().monotonic) + "\n");
}

void RespRunClientList(const RespCall& call) {
  const auto words = call.arguments.subspan(2);
  std::vector<uint64_t> ids;
  std::optional<ClientType> type;
  if (words.size() == 2 && WordIs(words[0], "TYPE")) {
    type = ParseClientType(words[1]);
    if (!type) {
      return call.Error(
          fmt::format("ERR Unknown client type '{}'", words[1].substr(0, kNameBytesMax)));
    }
  } else if (!words.empty()) {
    if (words.size() < 2 || !WordIs(words[0], "ID")) return call.SyntaxError();
    for (const std::string_view word : words.subspan(1)) {
      const auto id = types::ParseInteger(word);
      if (!id || *id <= 0) return call.Error("ERR Invalid client ID");
      ids.push_back(static_cast<uint64_t>(*id));
    }
    std::ranges::sort(ids);
  }
  const MonotonicTime now = call.front.now().monotonic;
  std::string text;
  for (const auto& [id, client] : call.clients.clients()) {
    if (client->pipeline->closed()) continue;
    if (!ids.empty() && !std::ranges::binary_search(ids, id)) continue;
    if (type && TypeOfClient(call, *client) != *type) continue;
    text += RespClientLine(*client, call.clients.channels(), now) + "\n";
  }
  call.pipeline.Answer().Verbatim(text);
}

void RespRunClientKill(const RespCall& call) {
  const auto filter = ParseKillFilter(call);
  if (!filter) return call.SyntaxError();
  std::vector<RespClient*> killed;
  for (const auto& [id, client] : call.clients.clients()) {
    if (filter->Matches(*client, call)) killed.push_back(client);
  }
  const bool by_address_alone = call.arguments.size() == 3;
  if (by_address_alone && killed.empty()) return call.Error("ERR No such client");
  bool kills_self = false;
  for (RespClient* client : killed) {
    if (client == &call.client) {
      kills_self = true;
    } else if (!client->pipeline->closed()) {
      client->pipeline->Close();
    }
  }
  const auto write = [&](RespWriter writer) {
    if (by_address_alone) return writer.Simple("OK");
    writer.Integer(static_cast<int64_t>(killed.size()));
  };
  if (!kills_self) return write(call.pipeline.Answer());
  std::string last;
  write(RespWriter(&last, call.pipeline.version()));
  call.pipeline.AnswerAndClose(std::move(last));
}

void RespRunClientReply(const RespCall& call) {
  const std::string_view mode = call.arguments[2];
  if (WordIs(mode, "ON")) {
    call.client.replies_off = false;
    call.pipeline.set_silent(false);
    call.Ok();
  } else if (WordIs(mode, "OFF")) {
    call.client.replies_off = true;
  } else if (WordIs(mode, "SKIP")) {
    call.client.skips_reply = true;
  } else {
    call.SyntaxError();
  }
}

void RespRunClientPause(const RespCall& call) {
  constexpr int64_t kPauseMsMax = int64_t{100} * 365 * 86'400'000;  // so that no time overflows
  const auto words = call.arguments;
  if (words.size() > 4) return call.WrongArity();
  const bool holds_reads = words.size() == 3 || WordIs(words[3], "ALL");
  if (!holds_reads && !WordIs(words[3], "WRITE")) {
    return call.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  const auto ms = types::ParseInteger(words[2]);
  if (!ms) return call.Error("ERR timeout is not an integer or out of range");
  if (*ms < 0) return call.Error("ERR timeout is negative");
  const std::chrono::milliseconds pause(std::min(*ms, kPauseMsMax));
  call.clients.pause().Begin(call.front.now().monotonic + pause, holds_reads);
  call.Ok();
}

void RespRunClientUnpause(const RespCall& call) {
  call.clients.pause().End(call.clients.clients());
  call.Ok();
}

void RespRunClientNoEvict(const RespCall& call) { RunSwitch(call, &RespClient::no_evict); }
void RespRunClientNoTouch(const RespCall& call) { RunSwitch(call, &RespClient::no_touch); }

}  // namespace

bool RespIsClientName(std::string_view name) {
  return name.size() <= kNameBytesMax &&
         std::ranges::all_of(name, [](char c) { return c >= '!' && c <= '~'; });
}

std::span<const RespCommand> RespConnectionCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"ASKING", 1, kDoor | kFast, kNoKeys, RespRunOk, "cluster", "3.0.0",
       "Has no effect, because every node accepts every command."},
      {"CLIENT", -2, kNoFlags, kNoKeys, nullptr, "connection", "2.4.0",
       "Manages client connections."},
      {"CLIENT|CAPA", -3, kDoor, kNoKeys, RespRunOk, "connection", "8.0.0",
       "Has no effect, because no node redirects its clients."},
      {"CLIENT|GETNAME", 2, kDoor, kNoKeys, RespRunClientGetName, "connection", "2.6.9",
       "Returns the name of this connection."},
      {"CLIENT|ID", 2, kDoor, kNoKeys, RespRunClientId, "connection", "5.0.0",
       "Returns the id of this connection."},
      {"CLIENT|INFO", 2, kDoor, kNoKeys, RespRunClientInfo, "connection", "6.2.0",
       "Describes this connection."},
      {"CLIENT|KILL", -3, kDoor | kAdmin, kNoKeys, RespRunClientKill, "connection", "2.4.0",
       "Closes connections to this node."},
      {"CLIENT|LIST", -2, kDoor | kAdmin, kNoKeys, RespRunClientList, "connection", "2.4.0",
       "Lists the connections to this node."},
      {"CLIENT|NO-EVICT", 3, kDoor | kAdmin, kNoKeys, RespRunClientNoEvict, "connection", "7.0.0",
       "Accepted for compatibility; has no effect."},
      {"CLIENT|NO-TOUCH", 3, kDoor, kNoKeys, RespRunClientNoTouch, "connection", "7.2.0",
       "Accepted for compatibility; has no effect."},
      {"CLIENT|PAUSE", -3, kDoor | kAdmin, kNoKeys, RespRunClientPause, "connection", "3.0.0",
       "Holds back commands, or only writes, on this node for a time."},
      {"CLIENT|REPLY", 3, kDoor, kNoKeys, RespRunClientReply, "connection", "3.2.0",
       "Turns replies on or off, or skips the next one."},
      {"CLIENT|SETINFO", 4, kDoor, kNoKeys, RespRunClientSetInfo, "connection", "7.2.0",
       "Sets the name or version of the client library."},
      {"CLIENT|SETNAME", 3, kDoor, kNoKeys, RespRunClientSetName, "connection", "2.6.9",
       "Names this connection."},
      {"CLIENT|UNPAUSE", 2, kDoor | kAdmin, kNoKeys, RespRunClientUnpause, "connection", "6.2.0",
       "Ends a CLIENT PAUSE."},
      {"ECHO", 2, kDoor | kFast, kNoKeys, RespRunEcho, "connection", "1.0.0",
       "Returns its argument."},
      {"HELLO", -1, kDoor | kFast | kNoAuth, kNoKeys, RespRunHello, "connection", "6.0.0",
       "Selects the protocol version, and optionally authenticates."},
      {"PING", -1, kDoor | kFast, kNoKeys, RespRunPing, "connection", "1.0.0",
       "Tests the connection."},
      {"QUIT", -1, kDoor | kFast | kNoAuth, kNoKeys, RespRunQuit, "connection", "1.0.0",
       "Closes this connection."},
      {"READONLY", 1, kDoor | kFast, kNoKeys, RespRunOk, "cluster", "3.0.0",
       "Has no effect, because every node accepts every command."},
      {"READWRITE", 1, kDoor | kFast, kNoKeys, RespRunOk, "cluster", "3.0.0",
       "Has no effect, because every node accepts every command."},
      {"REPLICAOF", 3, kDoor | kAdmin, kNoKeys, RespRunReplicaOf, "server", "5.0.0",
       "Accepts only NO ONE, because every node is a master."},
      {"RESET", 1, kDoor | kFast | kNoAuth, kNoKeys, RespRunReset, "connection", "6.2.0",
       "Resets this connection to its initial state."},
      {"SELECT", 2, kDoor | kFast, kNoKeys, RespRunSelect, "connection", "1.0.0",
       "Selects a database from 0 to 15."},
      {"SLAVEOF", 3, kDoor | kAdmin, kNoKeys, RespRunReplicaOf, "server", "1.0.0",
       "The older name of REPLICAOF."},
  });
  return kCommands;
}

}  // namespace eddy::server
