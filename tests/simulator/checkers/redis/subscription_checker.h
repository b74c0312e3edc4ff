// Clients that subscribe and unsubscribe while a publisher sends numbered messages, each after the
// reply to the one before. Every round has a channel of its own, and has to fit one serial order:
//
// - a subscriber hears consecutive numbers, and only between its two confirmations;
// - it hears no message that was acknowledged before its SUBSCRIBE, or sent after its UNSUBSCRIBE
//   was confirmed;
// - it hears each one that was sent after its confirmation and acknowledged before its UNSUBSCRIBE;
// - PUBLISH returns the number of subscribers that hear the message, unless a fault interferes.
//
// A round proves nothing if one of its connections ends or gets an error, or if a subscription had
// to do without a majority.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

class SubscriptionChecker {
 public:
  // Borrows the context.
  explicit SubscriptionChecker(RedisContext* context) : context_(*context) {}
  ~SubscriptionChecker();

  // Checks the rounds that have ended, and begins another.
  void Step();

 private:
  struct Link {
    NodeIndex node;
    SimSocket socket;
    std::string input;
    bool is_open = false;
  };
  // How many messages had been sent, and how many acknowledged.
  struct Progress {
    size_t sent = 0;
    size_t acknowledged = 0;
  };
  struct Subscriber {
    Link link;
    bool by_pattern = false;
    size_t joins_after = 0;   // so many acknowledged messages
    size_t leaves_after = 0;  // likewise, once it is confirmed
    std::optional<Progress> subscribing;
    std::optional<Progress> subscribed;
    std::optional<Progress> unsubscribing;
    std::optional<Progress> unsubscribed;
    std::vector<size_t> heard;
  };
  struct Round {
    std::string channel;
    Link publisher;
    std::list<Subscriber> subscribers;
    size_t sent = 0;
    std::vector<int64_t> counts;  // what PUBLISH has returned, by number from 0
    std::vector<uint64_t> disturbances;
    bool is_spoilt = false;

    Progress progress() const { return {sent, counts.size()}; }
  };

  void Begin();
  void Connect(Round& round, Link* link, Subscriber* subscriber);
  void Send(Link* link, const RedisCommand& command);
  void HangUp(Round& round);
  void TakePush(Round& round, Subscriber& subscriber, const RedisValue& push);
  // Sends the commands that are due.
  void Continue(Round& round);
  // Of each node, its life and its unordered subscriptions.
  std::vector<uint64_t> Disturbances();
  void Check(const Round& round);
  void CheckSubscriber(const Round& round, const Subscriber& subscriber);

  RedisContext& context_;
  std::list<Round> rounds_;
  uint64_t rounds_begun_ = 0;
};

}  // namespace eddy::sim
