// Clients acquire and release locks with EDDY.LOCK. Each fencing token is greater than all that
// clients had received for the lock before. One lock is busy, and the others are used so rarely
// that their tombstones are removed in between.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class TokenJudge final : public RedisJudge {
 public:
  explicit TokenJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    const size_t lock = random_.Chance(1, 2) ? 0 : random_.Below(greatest_.size());
    const std::string key = fmt::format("fenced{}", lock);
    context_.Ask({{"EDDY.LOCK", key, "300"}},
                 [this, lock, key, before = greatest_[lock]](const RedisClients::Replies& replies) {
                   if (!replies[0].done() || replies[0].value.null()) return;
                   const int64_t token = replies[0].value.number();
                   if (token <= before) {
                     context_.Violated(Rule::kTokens, fmt::format("{} gave the token {} after {}",
                                                                  key, token, before));
                   }
                   greatest_[lock] = std::max(greatest_[lock], token);
                   context_.Ask({{"DELIFEQ", key, replies[0].value.text}},
                                [](const RedisClients::Replies& /*replies*/) {});
                 });
  }

  // A lock that nobody has released has expired on some nodes only, if their clocks differ. DBSIZE
  // and SCAN could then disagree about it. DEL alone may keep one that has expired for its leader.
  void ReadBack() override {
    if (context_.plan().clock_skew_max == Duration{}) return;
    for (size_t lock = 0; lock < greatest_.size(); ++lock) {
      const std::string key = fmt::format("fenced{}", lock);
      context_.ReadBack({"SET", key, "released"}, [](const RedisValue& /*status*/) {});
      context_.ReadBack({"DEL", key}, [](const RedisValue& /*count*/) {});
    }
  }

 private:
  RedisContext& context_;
  Random& random_;
  std::array<int64_t, 8> greatest_{};  // by lock
};

}  // namespace

std::unique_ptr<RedisJudge> MakeTokenJudge(RedisContext* context) {
  return std::make_unique<TokenJudge>(context);
}

}  // namespace eddy::sim
