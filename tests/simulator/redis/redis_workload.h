// The Redis clients of one run: a random subset of the judges of
// tests/simulator/checkers/redis/redis_judge.h, which take turns while faults are injected and read
// their keys back at the end.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulator/availability/probe.h"
#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

class RedisWorkload final : RedisContext {
 public:
  // All of it outlives the workload.
  struct Setting {
    World* world = nullptr;
    const Plan* plan = nullptr;  // with Redis clients
    const std::vector<std::unique_ptr<SimNode>>* nodes = nullptr;
    std::function<void(std::string)> fail;
  };

  RedisWorkload(Setting setting, Random random);

  // Operations begin from the first Begin until Quiesce.
  void Begin();
  void Quiesce() { stage_ = Stage::kQuiet; }
  bool idle() const { return clients_.idle(); }
  size_t unanswered() const { return clients_.unanswered(); }
  // Call repeatedly once the replicas are equal. True: all final checks have been made.
  bool Finish();
  // In its place, for a run that ends with its faults.
  void Check();
  // Enters each checker of this run in the tally of rules.
  void CountCheckers(bool are_checked);
  void Send(const Probe& probe);

  // kRedisStep, kRedisReplied.
  void OnEvent(const Event& event);

  // Replies by outcome.
  std::map<std::string, uint64_t> Counters() const;

 private:
  enum class Stage : uint8_t { kWaiting, kRunning, kQuiet, kReading, kFinished };
  struct FinalRead {
    RedisCommand command;
    std::function<void(const RedisValue&)> then;
  };

  // RedisContext.
  const Plan& plan() const override { return *setting_.plan; }
  VirtualTime now() const override { return setting_.world->now; }
  Random& random() override { return random_; }
  RedisClients& clients() override { return clients_; }
  SimNode& node(NodeIndex index) override { return *(*setting_.nodes)[index.value]; }
  void ReadBack(RedisCommand read, std::function<void(const RedisValue&)> then) override;
  void Violated(Rule rule, const std::string& what) override;

  void ScheduleStep();
  void SendFinalRead();

  const Setting setting_;
  Random random_;
  RedisClients clients_;
  std::vector<std::unique_ptr<RedisJudge>> judges_;
  Stage stage_ = Stage::kWaiting;
  std::deque<FinalRead> final_reads_;
  std::optional<VirtualTime> catch_up_by_;
};

}  // namespace eddy::sim
