#include "tests/simulator/checkers/redis/register_checker.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

namespace eddy::sim {

RedisCommand RegisterChecker::Draw(bool writes, size_t keys) {
  RedisCommand command = {fmt::format("{}{}", keys > 1 ? "M" : "", writes ? "SET" : "GET")};
  for (size_t key = context_.random().Below(kKeys); keys > 0; --keys, key = (key + 1) % kKeys) {
    command.push_back(fmt::format("register{}", key));
    if (!writes) continue;
    command.push_back(std::to_string(writes_.size()));
    writes_.push_back({.key = key, .sent_at = clock_});
  }
  return command;
}

void RegisterChecker::Step() {
  Random& random = context_.random();
  const View first{.sent_at = ++clock_, .newest = newest_};
  std::vector<RedisCommand> commands;
  // Mostly reads come first, because a write would tell a deposed leader what it is.
  bool writes = random.Chance(1, 3);
  for (uint64_t runs = random.Between(1, 2); runs > 0; --runs, writes = !writes) {
    for (uint64_t left = random.Between(1, 4); left > 0; --left) {
      commands.push_back(Draw(writes, random.Chance(1, 5) ? kKeys : 1));
    }
  }
  context_.Ask(commands, [this, commands, first](const RedisClients::Replies& replies) {
    ++clock_;
    View view = first;
    for (size_t i = 0; i < commands.size(); ++i) {
      const RedisCommand& words = commands[i];
      const RedisReply& reply = replies[i];
      if (i > 0 && reply.done() && !replies[i - 1].done()) {
        context_.Violated(Rule::kOrder, words[0] + " has succeeded behind a failure");
      }
      for (size_t at = 1; at < words.size(); ++at) {
        if (words[0].ends_with("SET")) {
          TakeWrite(std::stoul(words[++at]), reply, &view);
        } else if (reply.done()) {
          TakeRead(words[at], words[0] == "GET" ? reply.value : reply.value.items.at(at - 1),
                   &view);
        }
      }
    }
  });
}

void RegisterChecker::TakeWrite(size_t value, const RedisReply& reply, View* view) {
  Write& write = writes_[value];
  write.is_refused = reply.refused();
  if (write.is_refused && write.known_at != kNever) {
    context_.Violated(Rule::kOrder, fmt::format("the write of {} was read, and refused", value));
  }
  if (!reply.done()) return;
  NoteKnown(value, view);
  const size_t earlier = std::exchange(view->own[write.key], value);
  if (earlier != 0) writes_[earlier].overwritten_at = clock_;
}

void RegisterChecker::TakeRead(const std::string& name, const RedisValue& found, View* view) {
  const auto key = static_cast<size_t>(name.back() - '0');
  const auto value = static_cast<size_t>(found.number());
  const auto violated = [&](const char* what) {
    context_.Violated(Rule::kOrder, fmt::format("{} was read as {}, which {}", name, value, what));
  };
  if (value >= writes_.size() || (value != 0 && writes_[value].key != key)) {
    return violated("is of another key");
  }
  const Write& write = writes_[value];
  if (write.is_refused) return violated("was refused");
  if (write.sent_at == view->sent_at && value != view->own[key]) {
    return violated("is not the last write before it in its pipeline");
  }
  if (write.known_at < view->newest[key] || write.overwritten_at < view->sent_at) {
    return violated("is stale");
  }
  NoteKnown(value, view);
}

void RegisterChecker::NoteKnown(size_t value, View* view) {
  Write& write = writes_[value];
  write.known_at = std::min(write.known_at, clock_);
  newest_[write.key] = std::max(newest_[write.key], write.sent_at);
  view->newest[write.key] = std::max(view->newest[write.key], write.sent_at);
}

}  // namespace eddy::sim
