// Clients push jobs to a few lists, move them between the lists and pop them, with and without
// blocking. In the end each acknowledged job is in a list or was in the reply to a pop. A pop of
// unknown outcome excuses the loss of one job; a move excuses none. Where commands are ordered, no
// job is in two places.
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

constexpr const char* kMoveJobScript =
    "local job = redis.call('LPOP', KEYS[1]) "
    "if job then redis.call('RPUSH', KEYS[2], job) end return job";

class JobJudge final : public RedisJudge {
 public:
  explicit JobJudge(RedisContext* context)
      : context_(*context),
        random_(context->random()),
        push_percent_(random_.Between(20, 45)),
        crosses_slots_(context->plan().redis->database == 0 && random_.Chance(1, 3)) {
    if (crosses_slots_) lists_.emplace_back("elsewhere");
  }

  void Step() override {
    if (random_.Chance(push_percent_, 100)) return Push();
    random_.Chance(1, 2) ? Pop() : Move();
  }

  void ReadBack() override {
    for (const std::string& list : lists_) {
      context_.ReadBack({"LRANGE", list, "0", "-1"}, [this](const RedisValue& jobs) {
        for (const std::string& job : jobs.Texts()) Found(job);
      });
    }
  }

  void Check() override {
    std::vector<std::string> lost;
    std::vector<std::string> doubled;
    for (const auto& [name, job] : jobs_) {
      if (job.pushed == RedisOutcome::kRefused && job.found > 0) {
        context_.Violated(Rule::kRefusals, fmt::format("the refused push of {} was stored", name));
      }
      if (job.pushed == RedisOutcome::kDone && job.found == 0) lost.push_back(name);
      if (job.found > 1) doubled.push_back(name);
    }
    if (lost.size() > unknown_pops_) {
      context_.Violated(Rule::kElements,
                        fmt::format("{} jobs such as {} are lost, and {} pops had no known outcome",
                                    lost.size(), lost.front(), unknown_pops_));
    }
    // In an eventual bucket a move may arrive after the next leader has handed out its job.
    const uint64_t excused = context_.plan().redis->linearizable() ? 0 : unknown_moves_;
    if (context_.has_one_leader() && !crosses_slots_ && doubled.size() > excused) {
      context_.Violated(context_.leader_rule(), fmt::format("{} jobs such as {} are duplicated",
                                                            doubled.size(), doubled.front()));
    }
  }

 private:
  struct Job {
    RedisOutcome pushed = RedisOutcome::kUnknown;
    uint32_t found = 0;  // in replies to pops, and in the lists at the end
  };

  const std::string& DrawList() { return lists_[random_.Below(lists_.size())]; }
  std::string DrawTimeout() { return fmt::format("{}.25", random_.Below(3)); }

  void Push() {
    RedisCommand push = {"RPUSH", DrawList()};
    for (uint64_t left = random_.Chance(1, 4) ? 3 : 1; left > 0; --left) {
      push.push_back(fmt::format("job{}", jobs_.size()));
      jobs_[push.back()];
    }
    context_.Ask({push}, [this, push](const RedisClients::Replies& replies) {
      for (size_t i = 2; i < push.size(); ++i) jobs_[push[i]].pushed = replies[0].outcome;
    });
  }

  void Pop() {
    const bool blocks = random_.Chance(1, 2);
    RedisCommand pop = {
        fmt::format("{}{}POP", blocks ? "B" : "", random_.Chance(1, 2) ? "L" : "R")};
    if (blocks && random_.Chance(1, 3)) {
      pop.insert(pop.end(), lists_.begin(), lists_.end());
    } else {
      pop.push_back(DrawList());
    }
    if (blocks) pop.push_back(DrawTimeout());
    context_.Ask({pop}, [this](const RedisClients::Replies& replies) {
      if (replies[0].outcome == RedisOutcome::kUnknown) ++unknown_pops_;
      if (const auto texts = replies[0].value.Texts(); !texts.empty()) Found(texts.back());
    });
  }

  void Move() {
    const std::string& from = DrawList();
    const std::string& to = DrawList();
    const std::vector<RedisCommand> moves = {{"LMOVE", from, to, "LEFT", "RIGHT"},
                                             {"BLMOVE", from, to, "LEFT", "RIGHT", DrawTimeout()},
                                             {"EVAL", kMoveJobScript, "2", from, to}};
    context_.Ask({moves[random_.Below(moves.size())]},
                 [this](const RedisClients::Replies& replies) {
                   if (replies[0].outcome == RedisOutcome::kUnknown) ++unknown_moves_;
                 });
  }

  void Found(const std::string& name) {
    const auto job = jobs_.find(name);
    if (job == jobs_.end()) {
      return context_.Violated(Rule::kElements, fmt::format("no client has pushed {}", name));
    }
    ++job->second.found;
  }

  RedisContext& context_;
  Random& random_;
  const uint64_t push_percent_;
  const bool crosses_slots_;  // then a move may duplicate its job
  std::vector<std::string> lists_ = {"{jobs}ready", "{jobs}taken"};
  std::map<std::string, Job> jobs_;
  uint64_t unknown_pops_ = 0;
  uint64_t unknown_moves_ = 0;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeJobJudge(RedisContext* context) {
  return std::make_unique<JobJudge>(context);
}

}  // namespace eddy::sim
