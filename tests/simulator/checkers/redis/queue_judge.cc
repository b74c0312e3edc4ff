// Clients push elements to one list and others wait for them with BLPOP, in a run without faults.
// Each element reaches one client or stays in the list, none stays there while a client waits, and
// the client that has waited longest is served first. Some clients hang up before their reply.
#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class QueueJudge final : public RedisJudge {
 public:
  explicit QueueJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    // The next push or pop would hide that a client was not woken.
    constexpr Duration kLull = std::chrono::milliseconds(1500);
    if (context_.now().time_since_epoch() / kLull % 2 == 1) return;
    random_.Chance(1, 2) ? SendPush() : SendPop();
  }

  void ReadBack() override {
    context_.ReadBack({"LRANGE", "queue", "0", "-1"},
                      [this](const RedisValue& list) { left_ = list.Texts(); });
  }

  void Check() override {
    for (const auto& [element, push] : pushes_) {
      const auto places =
          std::ranges::count(pops_, element, &Pop::element) + std::ranges::count(left_, element);
      if (places > 1 || (places == 0 && push.done_at)) {
        return context_.Violated(Rule::kWaiting,
                                 fmt::format("{} is in {} places", element, places));
      }
      const auto taker = std::ranges::find(pops_, element, &Pop::element);
      if (push.done_at) CheckWaits(element, push, taker == pops_.end() ? nullptr : &*taker);
    }
  }

 private:
  struct Push {
    VirtualTime asked_at;
    std::optional<VirtualTime> done_at = {};
  };
  struct Pop {
    VirtualTime asked_at;
    VirtualTime ended_at = {};
    std::string element = {};  // empty: none
    RedisClients::ConnectionId connection = {};
  };

  void SendPush() {
    const std::string element = fmt::format("e{}", pushes_.size());
    Push* const push = &pushes_[element];
    push->asked_at = context_.now();
    context_.Ask({{"RPUSH", "queue", element}}, [this, push](const RedisClients::Replies& replies) {
      if (replies[0].done()) push->done_at = context_.now();
      if (pushes_.size() % 4 == 0) HangUpFirstInLine();
    });
  }

  // Right after a push, that client's pop is likely to be in flight.
  void HangUpFirstInLine() {
    const auto first = std::ranges::find_if(
        pops_, [&](const Pop& pop) { return context_.clients().Awaits(pop.connection); });
    if (first == pops_.end()) return;
    context_.clients().Close(first->connection);
    first->ended_at = context_.now();
  }

  void SendPop() {
    const std::string timeout = fmt::format("{}.5", random_.Below(5));
    Pop* const pop = &pops_.emplace_back(Pop{.asked_at = context_.now()});
    const auto take = [this, pop](const RedisClients::Replies& replies) {
      pop->ended_at = context_.now();
      if (const auto texts = replies.back().value.Texts(); !texts.empty()) {
        pop->element = texts.back();
      }
    };
    pop->connection = context_.clients().Ask(context_.DrawNode(), context_.plan().redis->database,
                                             {{"BLPOP", "queue", timeout}}, take);
  }

  void CheckWaits(const std::string& element, const Push& push, const Pop* taker) {
    constexpr Duration kSoon = std::chrono::seconds(1);
    const VirtualTime taken_at = taker == nullptr ? VirtualTime::max() : taker->ended_at;
    for (const Pop& pop : pops_) {
      if (&pop == taker) continue;
      if (std::min(taken_at, pop.ended_at) > std::max(*push.done_at, pop.asked_at) + kSoon) {
        return context_.Violated(Rule::kWaiting,
                                 element + " stayed in a list while a client waited");
      }
      if (taker != nullptr && pop.asked_at + kSoon < taker->asked_at &&
          taker->asked_at + kSoon < push.asked_at && pop.ended_at > taken_at + kSoon) {
        return context_.Violated(Rule::kWaiting,
                                 element + " passed over a client that waited longer");
      }
    }
  }

  RedisContext& context_;
  Random& random_;
  std::map<std::string, Push> pushes_;  // by element
  std::deque<Pop> pops_;
  std::vector<std::string> left_;  // at the end
};

}  // namespace

std::unique_ptr<RedisJudge> MakeQueueJudge(RedisContext* context) {
  return std::make_unique<QueueJudge>(context);
}

}  // namespace eddy::sim
