// Clients increment a few counters with INCR, scripts and WATCH, read them, and race for locks with
// SET NX. A counter ends between its acknowledged increments and those that were not refused. Where
// commands are ordered, the history is linearizable: no two increments return the same value, none
// falls behind a reply that came before it was sent, and a lock has one holder.
#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class CounterJudge final : public RedisJudge {
 public:
  explicit CounterJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    Counter* const counter = &counters_[random_.Below(counters_.size())];
    switch (random_.Below(8)) {
      case 0:
        return Read(counter);
      case 1:
        return Watch(counter);
      case 2:
        return IncrementByScripts(counter);
      case 3:
      case 4:
        if (context_.has_one_leader()) return RaceForLock();
        [[fallthrough]];
      default:
        return Increment(counter, {"INCR", counter->key});
    }
  }

  void ReadBack() override {
    for (const Counter& each : counters_) {
      context_.ReadBack({"GET", each.key}, [this, counter = &each](const RedisValue& value) {
        if (value.number() >= counter->acknowledged && value.number() <= counter->possible) return;
        context_.Violated(
            RuleOf(*counter, value.number()),
            fmt::format("{} is {} after {} acknowledged and {} possible increments", counter->key,
                        value.number(), counter->acknowledged, counter->possible));
      });
    }
  }

 private:
  struct Counter {
    std::string key;
    int64_t acknowledged = 0;
    int64_t possible = 0;  // increments that were sent and not refused
    int64_t highest = 0;   // of all replies
    std::set<int64_t> returned = {};
    bool was_refused = false;
  };

  // That a final value outside its range violates.
  static Rule RuleOf(const Counter& counter, int64_t value) {
    if (value <= counter.possible) return Rule::kBatches;
    return counter.was_refused ? Rule::kRefusals : Rule::kOnce;
  }

  void Read(Counter* counter) {
    context_.Ask({{"GET", counter->key}},
                 [this, counter, least = counter->highest](const RedisClients::Replies& replies) {
                   if (replies[0].done()) Saw(counter, replies[0].value.number(), least);
                 });
  }

  void Increment(Counter* counter, RedisCommand command) {
    ++counter->possible;
    context_.Ask({std::move(command)},
                 [this, counter, before = counter->highest](const RedisClients::Replies& replies) {
                   Incremented(counter, replies[0], before);
                 });
  }

  // Several at once, so that the leader runs some of them as a group.
  void IncrementByScripts(Counter* counter) {
    for (uint64_t left = random_.Between(1, 4); left > 0; --left) {
      Increment(counter, {"EVAL", "return redis.call('INCR', KEYS[1])", "1", counter->key});
    }
  }

  // The increment must follow directly on the value that was read after WATCH.
  void Watch(Counter* counter) {
    RedisClients& clients = context_.clients();
    const auto id = clients.Open(context_.DrawNode(), context_.plan().redis->database);
    clients.Send(id, {{"WATCH", counter->key}, {"GET", counter->key}},
                 [this, counter, id](const RedisClients::Replies& replies) {
                   if (!replies[0].done() || !replies[1].done())
                     return context_.clients().Close(id);
                   Exec(counter, id, replies[1].value.number());
                 });
  }

  void Exec(Counter* counter, RedisClients::ConnectionId id, int64_t read) {
    ++counter->possible;
    context_.clients().Send(
        id, {{"MULTI"}, {"INCR", counter->key}, {"EXEC"}},
        [this, counter, id, read, before = counter->highest](const RedisClients::Replies& replies) {
          context_.clients().Close(id);
          const auto value = Incremented(counter, replies.back(), before);
          if (!value || *value == read + 1) return;
          NotLinearizable(fmt::format("{} was {} after WATCH, and EXEC incremented it to {}",
                                      counter->key, read, *value));
        });
  }

  // Returns the new value, if the increment was acknowledged.
  std::optional<int64_t> Incremented(Counter* counter, const RedisReply& reply, int64_t before) {
    if (reply.refused() || (reply.done() && reply.value.null())) --counter->possible;
    counter->was_refused |= reply.refused();
    if (!reply.done() || reply.value.null()) return std::nullopt;
    const int64_t value = (reply.value.items.empty() ? reply.value : reply.value.items[0]).number();
    ++counter->acknowledged;
    if (!counter->returned.insert(value).second) {
      NotLinearizable(fmt::format("two increments of {} returned {}", counter->key, value));
    }
    Saw(counter, value, before + 1);
    return value;
  }

  void Saw(Counter* counter, int64_t value, int64_t least) {
    counter->highest = std::max(counter->highest, value);
    if (value >= least) return;
    NotLinearizable(fmt::format("{} returned {}, and earlier replies require at least {}",
                                counter->key, value, least));
  }

  void RaceForLock() {
    const std::string lock = fmt::format("mutex{}", holders_.size());
    holders_[lock] = 0;
    for (const char* token : {"a", "b", "c"}) {
      context_.Ask({{"SET", lock, token, "NX"}},
                   [this, lock](const RedisClients::Replies& replies) {
                     if (!replies[0].done() || replies[0].value.null() || ++holders_[lock] == 1)
                       return;
                     NotLinearizable(fmt::format("two clients have acquired {}", lock));
                   });
    }
  }

  void NotLinearizable(const std::string& what) {
    if (context_.has_one_leader()) context_.Violated(context_.leader_rule(), what);
  }

  RedisContext& context_;
  Random& random_;
  std::array<Counter, 2> counters_ = {Counter{"counter0"}, Counter{"counter1"}};
  std::map<std::string, uint32_t> holders_;  // by lock
};

}  // namespace

std::unique_ptr<RedisJudge> MakeCounterJudge(RedisContext* context) {
  return std::make_unique<CounterJudge>(context);
}

}  // namespace eddy::sim
