#include "tests/simulator/checkers/redis/subscription_checker.h"

#include <algorithm>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "storage/identity.h"
#include "tests/simulator/redis/sim_server.h"

namespace eddy::sim {

namespace {

constexpr size_t kMessagesOfRound = 12;
constexpr size_t kOpenRoundsMax = 2;

}  // namespace

SubscriptionChecker::~SubscriptionChecker() {
  for (Round& round : rounds_) HangUp(round);
}

void SubscriptionChecker::Step() {
  std::erase_if(rounds_, [this](Round& round) {
    const auto has_left = [](const Subscriber& each) { return each.unsubscribed.has_value(); };
    const bool has_ended =
        round.counts.size() == kMessagesOfRound && std::ranges::all_of(round.subscribers, has_left);
    if (!has_ended && !round.is_spoilt) return false;
    if (!round.is_spoilt && round.disturbances == Disturbances()) Check(round);
    HangUp(round);
    return true;
  });
  if (rounds_.size() < kOpenRoundsMax) Begin();
}

std::vector<uint64_t> SubscriptionChecker::Disturbances() {
  std::vector<uint64_t> figures;
  for (NodeIndex index; index.value < context_.plan().nodes; ++index.value) {
    SimNode& node = context_.node(index);
    figures.push_back(node.life());
    figures.push_back(node.running() ? node.server().clients().subscriptions().unordered() : 0);
  }
  return figures;
}

void SubscriptionChecker::Begin() {
  Random& random = context_.random();
  Round& round = rounds_.emplace_back();
  round.channel = fmt::format("round{}.", ++rounds_begun_);
  round.disturbances = Disturbances();
  for (uint64_t left = random.Between(1, 2); left > 0; --left) {
    Subscriber& subscriber = round.subscribers.emplace_back();
    subscriber.by_pattern = random.Chance(1, 4);
    subscriber.joins_after = random.Below(4);
    subscriber.leaves_after = random.Between(subscriber.joins_after, kMessagesOfRound);
    Connect(round, &subscriber.link, &subscriber);
  }
  Connect(round, &round.publisher, nullptr);
  Continue(round);
}

void SubscriptionChecker::Connect(Round& round, Link* link, Subscriber* subscriber) {
  link->node = context_.DrawNode();
  SimNode& node = context_.node(link->node);
  if (!node.KnowsVersions() || node.stopping()) {
    round.is_spoilt = true;
    return;
  }
  link->is_open = true;
  link->socket.is_standalone = true;
  link->socket.to_client = [this, &round, link, subscriber](std::string_view bytes, bool closed) {
    if (closed) link->is_open = false;
    round.is_spoilt |= closed;
    std::string_view input = link->input += bytes;
    while (const auto value = TakeRedisValue(&input)) {
      // A refused PUBLISH is sent again.
      if (value->kind == RedisValue::Kind::kError && value->text.starts_with("TRYAGAIN") &&
          subscriber == nullptr) {
        --round.sent;
      } else if (value->kind == RedisValue::Kind::kError) {
        round.is_spoilt = true;
      } else if (value->kind == RedisValue::Kind::kInteger) {
        round.counts.push_back(value->number());
      } else if (value->kind == RedisValue::Kind::kArray) {
        TakePush(round, *subscriber, *value);
      }
    }
    link->input = std::string(input);
    Continue(round);
  };
  node.server().Accept(&link->socket);
  Send(link, {"SELECT", std::to_string(context_.plan().redis->database)});
}

void SubscriptionChecker::Send(Link* link, const RedisCommand& command) {
  link->socket.to_server += EncodeRedisCommand(command);
  context_.node(link->node).NotifySockets();
}

void SubscriptionChecker::HangUp(Round& round) {
  const auto hang_up = [this](const Link& link) {
    if (link.is_open) context_.node(link.node).server().HangUp(&link.socket);
  };
  hang_up(round.publisher);
  for (const Subscriber& subscriber : round.subscribers) hang_up(subscriber.link);
}

void SubscriptionChecker::TakePush(Round& round, Subscriber& subscriber, const RedisValue& push) {
  const std::string& kind = push.items.front().text;
  if (kind.ends_with("unsubscribe")) {
    subscriber.unsubscribed = round.progress();
  } else if (kind.ends_with("subscribe")) {
    subscriber.subscribed = round.progress();
  } else if (subscriber.subscribed && !subscriber.unsubscribed) {
    subscriber.heard.push_back(static_cast<size_t>(push.items.back().number()));
  } else {
    context_.Violated(Rule::kMessages, "a message is outside the subscription to " + round.channel);
  }
}

void SubscriptionChecker::Continue(Round& round) {
  if (round.is_spoilt) return;
  const size_t acknowledged = round.counts.size();
  bool awaits_subscriber = false;
  for (Subscriber& each : round.subscribers) {
    if (!each.subscribing && acknowledged >= each.joins_after) {
      each.subscribing = round.progress();
      Send(&each.link, {each.by_pattern ? "PSUBSCRIBE" : "SUBSCRIBE",
                        round.channel + (each.by_pattern ? "*" : "")});
    }
    if (each.subscribed && !each.unsubscribing && acknowledged >= each.leaves_after) {
      each.unsubscribing = round.progress();
      Send(&each.link, {each.by_pattern ? "PUNSUBSCRIBE" : "UNSUBSCRIBE"});
    }
    // A PUBLISH without subscribers takes no time, so all messages would precede the subscription.
    awaits_subscriber |= !each.subscribed && acknowledged >= each.joins_after + 3;
  }
  if (round.sent > acknowledged || round.sent == kMessagesOfRound || awaits_subscriber) return;
  Send(&round.publisher, {"PUBLISH", round.channel, std::to_string(round.sent++)});
}

void SubscriptionChecker::CheckSubscriber(const Round& round, const Subscriber& subscriber) {
  const std::vector<size_t>& heard = subscriber.heard;
  const auto is_gap = [](size_t before, size_t after) { return after != before + 1; };
  bool is_right = std::ranges::adjacent_find(heard, is_gap) == heard.end();
  if (!heard.empty()) {
    is_right &= heard.front() >= subscriber.subscribing->acknowledged &&
                heard.back() < subscriber.unsubscribed->sent;
  }
  for (size_t due = subscriber.subscribed->sent; due < subscriber.unsubscribing->acknowledged;
       ++due) {
    is_right &= std::ranges::count(heard, due) == 1;
  }
  if (is_right) return;
  context_.Violated(
      Rule::kMessages,
      fmt::format("the subscriber of {} at n{} has heard [{}], although it subscribed between "
                  "messages {} and {}, and unsubscribed between {} and {}",
                  round.channel, subscriber.link.node.value, fmt::join(heard, " "),
                  subscriber.subscribing->acknowledged, subscriber.subscribed->sent,
                  subscriber.unsubscribing->acknowledged, subscriber.unsubscribed->sent));
}

void SubscriptionChecker::Check(const Round& round) {
  // A message is not synced, so a power loss may take it back.
  const std::string& focus = context_.plan().focus;
  if (focus == "power-loss") return;
  for (const Subscriber& subscriber : round.subscribers) CheckSubscriber(round, subscriber);
  // A leader does not count the subscribers of a node to which it has no connection.
  if (focus != "slow-node" && focus != kFocusOverload && focus != kFocusNone) return;
  for (size_t number = 0; number < round.counts.size(); ++number) {
    const auto receivers = std::ranges::count_if(round.subscribers, [&](const Subscriber& each) {
      return std::ranges::count(each.heard, number) > 0;
    });
    if (receivers == round.counts[number]) continue;
    context_.Violated(Rule::kMessages,
                      fmt::format("message {} of {} has reached {} subscribers, but PUBLISH has "
                                  "counted {}",
                                  number, round.channel, receivers, round.counts[number]));
  }
}

}  // namespace eddy::sim
