// A client sends SET, which may fail. Two seconds after its reply by every clock, another client
// increments the key or appends to it, perhaps on the other side of a partition. If that is
// acknowledged, it must show in the end.
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class LaterChangeJudge final : public RedisJudge {
 public:
  explicit LaterChangeJudge(RedisContext* context)
      : context_(*context), random_(context->random()) {}

  void Step() override {
    const Duration later = kClearlyLater + 2 * context_.plan().clock_skew_max;
    if (!set_.empty() && context_.now() >= set_.front().second + later) return Change();
    const std::string key = fmt::format("reset{}", ++keys_);
    context_.Ask({{"SET", key, "10"}}, [this, key](const RedisClients::Replies& /*replies*/) {
      set_.emplace_back(key, context_.now());
    });
  }

  void ReadBack() override {
    for (const auto& entry : changed_) {
      context_.ReadBack({"GET", entry.first}, [this, entry](const RedisValue& value) {
        if (value.text.ends_with('7')) return;
        context_.Violated(Rule::kOverwrites,
                          fmt::format("{} is '{}' in the end: a SET has erased the later {}",
                                      entry.first, value.text, entry.second));
      });
    }
  }

 private:
  static constexpr std::chrono::seconds kClearlyLater{2};

  void Change() {
    const std::string key = std::move(set_.front().first);
    set_.pop_front();
    const std::string name = random_.Chance(1, 2) ? "INCRBY" : "APPEND";
    context_.Ask({{name, key, "7"}}, [this, key, name](const RedisClients::Replies& replies) {
      if (replies[0].done()) changed_[key] = name;
    });
  }

  RedisContext& context_;
  Random& random_;
  uint64_t keys_ = 0;
  std::deque<std::pair<std::string, VirtualTime>> set_;  // and when the reply came
  std::map<std::string, std::string> changed_;           // by key, the command
};

}  // namespace

std::unique_ptr<RedisJudge> MakeLaterChangeJudge(RedisContext* context) {
  return std::make_unique<LaterChangeJudge>(context);
}

}  // namespace eddy::sim
