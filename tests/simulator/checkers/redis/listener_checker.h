// A subscriber with a client-side cache at each simulated node, and the checks of what they hear.
// While its connection is open:
//
// - all subscribers hear the messages of the log in one order, each once and without a gap;
// - a numbered series, whose messages are "NAME#NUMBER", has no gap either;
// - an acknowledged message of the log arrives within five seconds;
// - the key kCounter is invalidated before the message about its next value arrives.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

class ListenerChecker {
 public:
  static constexpr const char* kLoggedChannel = "logged";
  static constexpr const char* kDirectChannel = "direct";
  // Also the name of the series of its values.
  static constexpr const char* kCounter = "announced";

  // Borrows the context.
  explicit ListenerChecker(RedisContext* context)
      : context_(*context), listeners_(context->plan().nodes) {}
  ~ListenerChecker();

  // Reconnects the subscribers, fills their caches, and looks for overdue messages.
  void Step();
  // A command that was sent at that time has published this on kLoggedChannel.
  void NotePublished(VirtualTime sent_at, const std::string& message);

 private:
  struct Link {
    SimSocket socket;
    std::string input;
    bool is_open = false;
  };
  struct Listener {
    NodeIndex node;
    Link subscriber;
    Link reader;  // its invalidations go to the subscriber
    std::string subscriber_id;
    std::optional<VirtualTime> subscribed_at;
    std::string last_logged;
    std::set<std::string> heard;
    std::map<std::string, int64_t> series;
    std::map<std::string, VirtualTime> due;  // acknowledged, and not heard yet
    bool is_reading = false;
    bool is_read_outdated = false;
    std::optional<int64_t> cached;
  };
  using Take = void (ListenerChecker::*)(Listener&, const RedisValue&);

  void Connect(Listener& listener, Link* link, Take take);
  void HangUp(Listener& listener);
  void Send(const Listener& listener, Link* link, const RedisCommand& command);
  void FillCache(Listener& listener);
  void TakePush(Listener& listener, const RedisValue& value);
  void TakeReply(Listener& listener, const RedisValue& value);
  void Hear(Listener& listener, const std::string& channel, const std::string& message);
  void Violated(const Listener& listener, const std::string& what);

  RedisContext& context_;
  std::vector<std::unique_ptr<Listener>> listeners_;  // by node; null before the first connection
  std::map<std::string, std::string> successors_;     // of the log's messages
};

}  // namespace eddy::sim
