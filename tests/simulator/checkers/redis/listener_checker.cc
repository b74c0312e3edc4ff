#include "tests/simulator/checkers/redis/listener_checker.h"

#include <chrono>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "model/types/structures/number.h"
#include "tests/simulator/redis/sim_server.h"

namespace eddy::sim {

ListenerChecker::~ListenerChecker() {
  for (const auto& listener : listeners_) {
    if (listener != nullptr) HangUp(*listener);
  }
}

void ListenerChecker::Step() {
  for (NodeIndex index; index.value < listeners_.size(); ++index.value) {
    const SimNode& node = context_.node(index);
    if (!node.KnowsVersions() || node.stopping()) continue;
    std::unique_ptr<Listener>& listener = listeners_[index.value];
    if (listener == nullptr || !listener->subscriber.is_open) {
      if (listener != nullptr) HangUp(*listener);
      listener = std::make_unique<Listener>();
      listener->node = index;
      Connect(*listener, &listener->subscriber, &ListenerChecker::TakePush);
      Send(*listener, &listener->subscriber, {"CLIENT", "ID"});
      Send(*listener, &listener->subscriber, {"SUBSCRIBE", kLoggedChannel, kDirectChannel});
    }
    if (listener->subscribed_at) FillCache(*listener);
    for (const auto& [message, due_at] : listener->due) {
      if (context_.now() > due_at) Violated(*listener, "is still connected without " + message);
    }
  }
}

void ListenerChecker::NotePublished(VirtualTime sent_at, const std::string& message) {
  // A paused node can close nothing.
  if (context_.plan().focus == "pause" || context_.plan().focus == kFocusFreeze) return;
  for (const auto& listener : listeners_) {
    if (listener == nullptr || listener->subscribed_at.value_or(sent_at) >= sent_at) continue;
    if (!listener->heard.contains(message)) {
      listener->due[message] = context_.now() + std::chrono::seconds(5);
    }
  }
}

void ListenerChecker::Connect(Listener& listener, Link* link, Take take) {
  *link = {.socket = {}, .input = {}, .is_open = true};
  link->socket.is_standalone = true;
  link->socket.to_client = [this, &listener, link, take](std::string_view bytes, bool closed) {
    std::string_view input = link->input += bytes;
    while (const auto value = TakeRedisValue(&input)) (this->*take)(listener, *value);
    link->input = std::string(input);
    link->is_open = !closed;
    if (closed) listener.cached.reset();
  };
  context_.node(listener.node).server().Accept(&link->socket);
  Send(listener, link, {"SELECT", std::to_string(context_.plan().redis->database)});
}

void ListenerChecker::HangUp(Listener& listener) {
  for (const Link* link : {&listener.subscriber, &listener.reader}) {
    if (link->is_open) context_.node(listener.node).server().HangUp(&link->socket);
  }
}

void ListenerChecker::Send(const Listener& listener, Link* link, const RedisCommand& command) {
  link->socket.to_server += EncodeRedisCommand(command);
  context_.node(listener.node).NotifySockets();
}

void ListenerChecker::FillCache(Listener& listener) {
  if (!listener.reader.is_open) {
    listener.is_reading = false;
    Connect(listener, &listener.reader, &ListenerChecker::TakeReply);
    Send(listener, &listener.reader,
         {"CLIENT", "TRACKING", "ON", "REDIRECT", listener.subscriber_id});
  }
  if (listener.cached || listener.is_reading || !listener.reader.is_open) return;
  listener.is_reading = true;
  listener.is_read_outdated = false;
  Send(listener, &listener.reader, {"GET", kCounter});
}

void ListenerChecker::TakeReply(Listener& listener, const RedisValue& value) {
  if (value.kind == RedisValue::Kind::kStatus) return;
  listener.is_reading = false;
  if (value.kind != RedisValue::Kind::kError && !listener.is_read_outdated) {
    listener.cached = value.number();
  }
}

void ListenerChecker::TakePush(Listener& listener, const RedisValue& value) {
  if (value.kind == RedisValue::Kind::kInteger) listener.subscriber_id = value.text;
  if (value.kind != RedisValue::Kind::kArray) return;
  if (value.items[0].text == "subscribe") {
    listener.subscribed_at = context_.now();
  } else if (value.items[1].text == server::RespTracking::kChannel) {
    listener.cached.reset();
    listener.is_read_outdated = true;
  } else {
    Hear(listener, value.items[1].text, value.items[2].text);
  }
}

void ListenerChecker::Hear(Listener& listener, const std::string& channel,
                           const std::string& message) {
  listener.due.erase(message);
  if (!listener.heard.insert(message).second) Violated(listener, "has twice heard " + message);
  if (channel == kLoggedChannel) {
    const std::string last = std::exchange(listener.last_logged, message);
    if (!last.empty() && successors_.try_emplace(last, message).first->second != message) {
      Violated(listener, fmt::format("has heard {} after {}, and another one {}", message, last,
                                     successors_[last]));
    }
  }
  const size_t mark = message.find('#');
  const std::string name = message.substr(0, mark);
  const int64_t number = types::ParseInteger(message.substr(mark + 1)).value_or(0);
  const int64_t before = std::exchange(listener.series[name], number);
  if (before != 0 && number != before + 1) {
    Violated(listener, fmt::format("has heard {} after number {}", message, before));
  }
  if (name == kCounter && listener.cached.value_or(number) < number) {
    Violated(listener, fmt::format("has heard {} before the invalidation", message));
  }
}

void ListenerChecker::Violated(const Listener& listener, const std::string& what) {
  context_.Violated(Rule::kMessages,
                    fmt::format("the subscriber at n{} {}", listener.node.value, what));
}

}  // namespace eddy::sim
