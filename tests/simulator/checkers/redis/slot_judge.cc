// A client sends a pipeline that alternates between two new keys of one hash slot. No command may
// succeed behind one that has failed. Where commands have one order, another client reads the two
// keys meanwhile, in a pipeline or with MGET, and must not find a later write without the earlier
// ones.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class SlotJudge final : public RedisJudge {
 public:
  explicit SlotJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    const std::string slot = fmt::format("{{slot{}}}", ++slots_);
    const bool only_sets = random_.Chance(1, 2);
    std::vector<RedisCommand> commands;
    for (uint64_t left = random_.Between(1, 3); left > 0; --left) {
      for (const char* const name : {"job", "queue"}) {
        const std::string value(commands.size() / 2 + 1, 'x');
        commands.push_back(only_sets || random_.Chance(1, 2)
                               ? RedisCommand{"SET", slot + name, value}
                               : RedisCommand{"APPEND", slot + name, "x"});
      }
    }
    context_.Ask(commands, [this, slot](const RedisClients::Replies& replies) {
      const auto failed = std::ranges::find_if_not(replies, &RedisReply::done);
      if (std::none_of(failed, replies.end(), [](const auto& each) { return each.done(); })) return;
      context_.Violated(Rule::kOrder, fmt::format("a command in {} has run behind '{}'", slot,
                                                  failed->value.text));
    });
    if (!context_.ordered()) return;
    random_.Chance(1, 2) ? Read(slot, kReads) : ReadTogether(slot, kReads);
  }

 private:
  static constexpr int kReads = 4;

  void Read(const std::string& slot, int left) {
    context_.Ask({{"GET", slot + "queue"}, {"GET", slot + "job"}},
                 [this, slot, left](const RedisClients::Replies& replies) {
                   if (!replies[0].done() || !replies[1].done()) return;
                   Judge(slot, replies[0].value.text, replies[1].value.text);
                   if (left > 1) Read(slot, left - 1);
                 });
  }

  void ReadTogether(const std::string& slot, int left) {
    context_.Ask({{"MGET", slot + "job", slot + "queue"}},
                 [this, slot, left](const RedisClients::Replies& replies) {
                   if (!replies[0].done()) return;
                   const std::vector<RedisValue>& values = replies[0].value.items;
                   Judge(slot, values.at(1).text, values.at(0).text);
                   if (left > 1) ReadTogether(slot, left - 1);
                 });
  }

  void Judge(const std::string& slot, const std::string& queue, const std::string& job) {
    if (queue.size() <= job.size()) return;
    context_.Violated(Rule::kOrder,
                      fmt::format("{} shows the queue '{}' before the job '{}'", slot, queue, job));
  }

  RedisContext& context_;
  Random& random_;
  uint64_t slots_ = 0;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeSlotJudge(RedisContext* context) {
  return std::make_unique<SlotJudge>(context);
}

}  // namespace eddy::sim
