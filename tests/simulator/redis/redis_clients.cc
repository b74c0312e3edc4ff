#include "tests/simulator/redis/redis_clients.h"

#include <array>
#include <utility>

#include <fmt/ranges.h>

#include "base/check.h"
#include "tests/simulator/redis/sim_server.h"

namespace eddy::sim {

namespace {

RedisOutcome OutcomeOfValue(const RedisValue& value) {
  if (value.kind != RedisValue::Kind::kError) return RedisOutcome::kDone;
  for (const char* code : {"TRYAGAIN", "CLUSTERDOWN", "LOADING", "ERR nothing"}) {
    if (value.text.starts_with(code)) return RedisOutcome::kRefused;
  }
  for (const char* code : {"EDDYUNKNOWN", "TIMEOUT", "IOERR"}) {
    if (value.text.starts_with(code)) return RedisOutcome::kUnknown;
  }
  return RedisOutcome::kFailed;
}

RedisReply ReplyOfSocket(RedisOutcome outcome, std::string text) {
  return {.outcome = outcome, .value = {.kind = RedisValue::Kind::kError, .text = std::move(text)}};
}

}  // namespace

RedisClients::~RedisClients() {
  for (const auto& [id, connection] : connections_) {
    if (connection.connected) nodes_[connection.node.value]->server().HangUp(&connection.socket);
  }
}

RedisClients::ConnectionId RedisClients::Open(NodeIndex node, uint32_t database) {
  const ConnectionId id{++opened_};
  Connection& connection = connections_[id];
  connection.node = node;
  SimNode& target = *nodes_[node.value];
  if (!target.running() || target.stopping()) return id;
  connection.connected = true;
  connection.socket.to_client = [this, id](std::string_view bytes, bool closed) {
    Read(id, bytes, closed);
  };
  connection.socket.to_server = EncodeRedisCommand({"SELECT", std::to_string(database)});
  connection.selecting = true;
  target.server().Accept(&connection.socket);
  return id;
}

void RedisClients::Send(ConnectionId id, const std::vector<RedisCommand>& commands, Then then) {
  Connection& connection = connections_.at(id);
  CHECK(!commands.empty() && connection.expected == 0);
  connection.expected = commands.size();
  unanswered_ += commands.size();
  connection.then = std::move(then);
  for (const RedisCommand& command : commands) {
    if (world_.trace.told()) {
      world_.trace.Tell(world_.now, "redis #{} -> n{} {}", std::to_underlying(id),
                        connection.node.value, fmt::format("{}", fmt::join(command, " ")));
    }
    if (connection.connected) {
      connection.socket.to_server += EncodeRedisCommand(command);
    } else {
      Add(id, ReplyOfSocket(RedisOutcome::kRefused, "not connected"));
    }
  }
  if (connection.connected) nodes_[connection.node.value]->NotifySockets();
}

void RedisClients::Close(ConnectionId id) {
  const auto closed = connections_.extract(id);
  const Connection& connection = closed.mapped();
  unanswered_ -= connection.expected - connection.replies.size();
  if (!connection.connected) return;
  nodes_[connection.node.value]->server().HangUp(&connection.socket);
  nodes_[connection.node.value]->NotifySockets();
}

RedisClients::ConnectionId RedisClients::Ask(NodeIndex node, uint32_t database,
                                             const std::vector<RedisCommand>& commands, Then then) {
  const ConnectionId id = Open(node, database);
  Send(id, commands, [this, id, then = std::move(then)](const Replies& replies) {
    Close(id);
    then(replies);
  });
  return id;
}

void RedisClients::Read(ConnectionId id, std::string_view bytes, bool closed) {
  world_.trace.Mix(bytes);
  Connection& connection = connections_.at(id);
  connection.input += bytes;
  std::string_view input = connection.input;
  while (auto value = TakeRedisValue(&input)) {
    const RedisOutcome outcome = OutcomeOfValue(*value);
    if (std::exchange(connection.selecting, false)) {
      CHECK(outcome == RedisOutcome::kDone);
    } else {
      Add(id, {.outcome = outcome, .value = *std::move(value)});
    }
  }
  connection.input.erase(0, connection.input.size() - input.size());
  if (!closed) return;
  connection.connected = false;
  while (connection.replies.size() < connection.expected) {
    Add(id, ReplyOfSocket(RedisOutcome::kUnknown, "the connection broke"));
  }
}

void RedisClients::Add(ConnectionId id, RedisReply reply) {
  static constexpr std::array kCounters = {"redis_done", "redis_refused", "redis_unknown",
                                           "redis_failed"};
  Connection& connection = connections_.at(id);
  CHECK(connection.replies.size() < connection.expected);
  --unanswered_;
  ++counters_[kCounters[std::to_underlying(reply.outcome)]];
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "redis #{} <- n{} {}", std::to_underlying(id),
                      connection.node.value, Describe(reply.value));
  }
  connection.replies.push_back(std::move(reply));
  if (connection.replies.size() < connection.expected) return;
  world_.Schedule({}, Event{.kind = Event::Kind::kRedisReplied,
                            .node = {},
                            .peer = {},
                            .argument = std::to_underlying(id)});
}

void RedisClients::OnEvent(const Event& event) {
  Connection& connection = connections_.at(ConnectionId{event.argument});
  connection.expected = 0;
  const Replies replies = std::exchange(connection.replies, {});
  std::exchange(connection.then, {})(replies);
}

}  // namespace eddy::sim
