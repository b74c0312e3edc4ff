// Two clients race for the same thing with a command on two keys, which may be in different hash
// slots: MSETNX of new keys, SMOVE of one member, or RENAME of one key. The command is atomic or is
// refused, so at most one of them wins.
#include <cstdint>
#include <set>
#include <string>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class RaceJudge final : public RedisJudge {
 public:
  explicit RaceJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    const std::string name = fmt::format("claim{}", ++races_);
    const std::string key = random_.Chance(1, 2) ? "{" + name + "}" : name;
    const uint64_t kind = random_.Below(3);
    if (kind == 0) return Race({"MSETNX", key, "mine", key + "b", "mine"});
    const RedisCommand take = kind == 1 ? RedisCommand{"SMOVE", key, key + "b", "prize"}
                                        : RedisCommand{"RENAME", key, key + "b"};
    context_.Ask({{"SADD", key, "prize"}},
                 [this, take](const RedisClients::Replies& /*replies*/) { Race(take); });
  }

 private:
  void Race(const RedisCommand& command) {
    const auto judge = [this, command](const RedisClients::Replies& replies) {
      const bool wins = replies[0].done() && replies[0].value.text != "0";
      if (!wins || won_.insert(command[1]).second) return;
      context_.Violated(Rule::kMoves,
                        fmt::format("two clients have won {} of {}", command[0], command[1]));
    };
    context_.Ask({command}, judge);
    context_.Ask({command}, judge);
  }

  RedisContext& context_;
  Random& random_;
  uint64_t races_ = 0;
  std::set<std::string> won_;  // the first keys of the races
};

}  // namespace

std::unique_ptr<RedisJudge> MakeRaceJudge(RedisContext* context) {
  return std::make_unique<RaceJudge>(context);
}

}  // namespace eddy::sim
