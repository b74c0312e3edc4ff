// A workload of Redis commands together with the checker of its replies, and what all of them
// share. Each has keys of its own in the run's database.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/redis/redis_clients.h"
#include "tests/simulator/redis/rules.h"

namespace eddy::sim {

class RedisContext {
 public:
  virtual ~RedisContext() = default;
  virtual const Plan& plan() const = 0;
  virtual VirtualTime now() const = 0;
  virtual Random& random() = 0;
  virtual RedisClients& clients() = 0;
  virtual SimNode& node(NodeIndex index) = 0;
  // Repeats the read until it gets a value, or an error that is the command's own.
  virtual void ReadBack(RedisCommand read, std::function<void(const RedisValue&)> then) = 0;
  virtual void Violated(Rule rule, const std::string& what) = 0;

  NodeIndex DrawNode() { return NodeIndex{static_cast<uint8_t>(random().Below(plan().nodes))}; }
  // Sends a pipeline to any node.
  void Ask(const std::vector<RedisCommand>& commands, RedisClients::Then then) {
    clients().Ask(DrawNode(), plan().redis->database, commands, std::move(then));
  }
  // Whether commands on one key must behave as on a single server in this run.
  bool ordered() const { return plan().redis->linearizable() || plan().AllConnected(); }
  // The rule that a command violates if they do not.
  Rule leader_rule() const {
    if (plan().OnlyKills()) return Rule::kOnce;
    return plan().HandsOver() ? Rule::kHandover : Rule::kLinearizable;
  }
  // Whether at least the read-modify-write commands must.
  bool has_one_leader() const { return ordered() || plan().OnlyKills(); }
};

class RedisJudge {
 public:
  virtual ~RedisJudge() = default;
  // Begins one more operation.
  virtual void Step() = 0;
  // Called once, when all operations have ended and the replicas are equal.
  virtual void ReadBack() {}
  // Called repeatedly after those reads, until it is true or a time limit has passed.
  virtual bool CatchUp() { return true; }
  virtual void Check() {}
};

// Each borrows the context. Its source file says what it checks.
std::unique_ptr<RedisJudge> MakeJobJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeBatchJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeCounterJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeFeedJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeMemberJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeRemovalJudge(RedisContext* context);
// Requires that no key is evicted or flushed.
std::unique_ptr<RedisJudge> MakeSlotJudge(RedisContext* context);
// These three require context->ordered().
std::unique_ptr<RedisJudge> MakePipelineJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeOverwriteJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeHistoryJudge(RedisContext* context);
// Requires that, or a run whose only faults are partitions.
std::unique_ptr<RedisJudge> MakeExpiryJudge(RedisContext* context);
// Requires a run whose only faults are partitions.
std::unique_ptr<RedisJudge> MakeLaterChangeJudge(RedisContext* context);
// Requires a run whose only faults are frozen processes.
std::unique_ptr<RedisJudge> MakeWorkerJudge(RedisContext* context);
// Requires a plan with a cache.
std::unique_ptr<RedisJudge> MakeCacheJudge(RedisContext* context);
// These two require a linearizable database.
std::unique_ptr<RedisJudge> MakeTokenJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeRangeJudge(RedisContext* context);
// Requires a database with a replicated log.
std::unique_ptr<RedisJudge> MakeSequenceJudge(RedisContext* context);
// Requires that, no cache, and nodes that publish keyspace events.
std::unique_ptr<RedisJudge> MakeEntryJudge(RedisContext* context);
// Requires Plan::FlushesDatabase.
std::unique_ptr<RedisJudge> MakeDatabaseJudge(RedisContext* context);
// Requires Plan::connections.
std::unique_ptr<RedisJudge> MakeConnectionJudge(RedisContext* context);
// These two require a run without faults, and the second one that no key is evicted or flushed.
std::unique_ptr<RedisJudge> MakeQueueJudge(RedisContext* context);
std::unique_ptr<RedisJudge> MakeRaceJudge(RedisContext* context);

}  // namespace eddy::sim
