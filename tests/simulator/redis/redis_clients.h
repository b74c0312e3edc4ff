// The Redis clients of a simulated cluster: connections that send pipelines of commands to a node's
// Redis port (tests/simulator/redis/sim_server.h), and classify the replies as an application
// would.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/redis/redis_protocol.h"
#include "tests/simulator/redis/sim_socket.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

enum class RedisOutcome : uint8_t {
  kDone,
  kRefused,  // the client may retry, because the error says that nothing changed
  kUnknown,  // EDDYUNKNOWN, a timeout, an I/O error or a broken connection
  kFailed,   // any other error, such as WRONGTYPE
};

struct RedisReply {
  RedisOutcome outcome = RedisOutcome::kUnknown;
  RedisValue value;

  bool done() const { return outcome == RedisOutcome::kDone; }
  bool refused() const { return outcome == RedisOutcome::kRefused; }
};

class RedisClients {
 public:
  using Replies = std::vector<RedisReply>;
  // Gets one reply for each command. Called from an event of its own, so it may send again.
  using Then = std::function<void(const Replies& replies)>;
  enum class ConnectionId : uint64_t {};

  // Borrows the world and the nodes.
  RedisClients(World* world, const std::vector<std::unique_ptr<SimNode>>* nodes)
      : world_(*world), nodes_(*nodes) {}
  ~RedisClients();

  ConnectionId Open(NodeIndex node, uint32_t database);
  // One pipeline at a time. If the node does not listen, all its commands are refused.
  void Send(ConnectionId id, const std::vector<RedisCommand>& commands, Then then);
  void Close(ConnectionId id);
  // Sends one pipeline on a connection of its own.
  ConnectionId Ask(NodeIndex node, uint32_t database, const std::vector<RedisCommand>& commands,
                   Then then);

  // kRedisReplied.
  void OnEvent(const Event& event);

  // Whether the connection is open, and a reply of its pipeline has not arrived.
  bool Awaits(ConnectionId id) const {
    const auto found = connections_.find(id);
    return found != connections_.end() && found->second.replies.size() < found->second.expected;
  }
  bool idle() const { return connections_.empty(); }
  // The commands on open connections that have no reply yet.
  size_t unanswered() const { return unanswered_; }
  // Of all replies so far, by outcome.
  const std::map<std::string, uint64_t>& counters() const { return counters_; }

 private:
  struct Connection {
    NodeIndex node;
    SimSocket socket = {};
    bool connected = false;
    std::string input = {};
    bool selecting = false;  // the next reply is that of SELECT
    size_t expected = 0;
    Replies replies = {};
    Then then = {};
  };

  void Read(ConnectionId id, std::string_view bytes, bool closed);
  void Add(ConnectionId id, RedisReply reply);

  World& world_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  std::map<ConnectionId, Connection> connections_;
  uint64_t opened_ = 0;
  size_t unanswered_ = 0;
  std::map<std::string, uint64_t> counters_;
};

}  // namespace eddy::sim
