// Each worker blocks on a list of its own while other nodes freeze, and half of them get a job
// later. Unless its own node freezes, a worker is answered soon after its timeout or after the
// push.
#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <string>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class WorkerJudge final : public RedisJudge {
 public:
  explicit WorkerJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    if (random_.Chance(2, 3) || workers_.empty()) return Block();
    Worker* const worker = &workers_[random_.Below(workers_.size())];
    context_.Ask({{"RPUSH", worker->key, "task"}},
                 [this, worker](const RedisClients::Replies& replies) {
                   if (replies[0].done()) worker->due_at = std::min(worker->due_at, context_.now());
                 });
  }

 private:
  // A request that is in flight at a frozen leader is resent, and gets another deadline.
  static constexpr Duration kLateMax = std::chrono::seconds(7);

  struct Worker {
    std::string key;
    VirtualTime due_at;
  };

  void Block() {
    const std::chrono::seconds timeout(random_.Chance(1, 2) ? random_.Between(1, 3) : 20);
    Worker* const worker = &workers_.emplace_back(
        Worker{fmt::format("inbox{}", workers_.size()), context_.now() + timeout});
    const std::string limit = std::to_string(timeout.count());
    const NodeIndex node = context_.DrawNode();
    context_.clients().Ask(
        node, context_.plan().redis->database,
        {random_.Chance(1, 2)
             ? RedisCommand{"BLPOP", worker->key, limit}
             : RedisCommand{"BLMOVE", worker->key, worker->key + ":busy", "LEFT", "LEFT", limit}},
        [this, worker, node, asked_at = context_.now()](const RedisClients::Replies& /*replies*/) {
          const bool was_frozen = context_.node(node).paused_until() > asked_at;
          if (was_frozen || context_.now() <= worker->due_at + kLateMax) return;
          context_.Violated(
              Rule::kWaiting,
              fmt::format("the client that waited for {} was answered {} ms late", worker->key,
                          (context_.now() - worker->due_at).count() / 1'000));
        });
  }

  RedisContext& context_;
  Random& random_;
  std::deque<Worker> workers_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeWorkerJudge(RedisContext* context) {
  return std::make_unique<WorkerJudge>(context);
}

}  // namespace eddy::sim
