#include "tests/simulator/redis/redis_workload.h"

#include <algorithm>
#include <chrono>
#include <typeinfo>
#include <utility>

#include <fmt/core.h>

namespace eddy::sim {

RedisWorkload::RedisWorkload(Setting setting, Random random)
    : setting_(std::move(setting)), random_(random), clients_(setting_.world, setting_.nodes) {
  if (plan().connections) {
    judges_.push_back(MakeConnectionJudge(this));
    return;
  }
  if (plan().admission) {
    // These check order and refusals, and do not expect prompt replies.
    for (const auto make : {MakeSequenceJudge, MakePipelineJudge, MakeCounterJudge}) {
      judges_.push_back(make(this));
    }
    return;
  }
  std::vector makers = {MakeJobJudge, MakeBatchJudge, MakeCounterJudge, MakeFeedJudge};
  if (ordered()) makers.insert(makers.end(), {MakePipelineJudge, MakeOverwriteJudge});
  // With few judges in a run, the operations of each meet more often.
  while (judges_.empty()) {
    for (const auto make : makers) {
      if (random_.Chance(1, 2)) judges_.push_back(make(this));
    }
  }
  if (ordered() && random_.Chance(2, 3)) judges_.push_back(MakeHistoryJudge(this));
  if (plan().focus == "split" || plan().focus == kFocusWrongClock) {
    judges_.push_back(MakeExpiryJudge(this));
  }
  const bool keeps_keys = !plan().redis->cache && !plan().FlushesDatabase();
  if (keeps_keys && plan().focus == "split") judges_.push_back(MakeLaterChangeJudge(this));
  if (keeps_keys && plan().seed % 3 != 0) judges_.push_back(MakeSlotJudge(this));
  if (plan().focus == kFocusFreeze) judges_.push_back(MakeWorkerJudge(this));
  if (plan().redis->linearizable() && random_.Chance(1, 2)) judges_.push_back(MakeTokenJudge(this));
  if (plan().focus == kFocusNone) judges_.push_back(MakeQueueJudge(this));
  if (keeps_keys && plan().focus == kFocusNone) judges_.push_back(MakeRaceJudge(this));
  if (plan().seed % 3 == 0) judges_.push_back(MakeMemberJudge(this));
  if (plan().seed % 3 == 1 && !plan().redis->linearizable()) {
    judges_.push_back(MakeRemovalJudge(this));
  }
  if (plan().redis->cache) judges_.push_back(MakeCacheJudge(this));
  if (plan().redis->linearizable()) judges_.push_back(MakeRangeJudge(this));
  if (plan().redis->linearizable() && plan().redis->has_log && plan().seed % 2 == 0) {
    judges_.push_back(MakeSequenceJudge(this));
  }
  if (plan().redis->linearizable() && plan().redis->has_log && !plan().redis->cache &&
      plan().seed % 2 == 1) {
    judges_.push_back(MakeEntryJudge(this));
  }
  if (plan().FlushesDatabase()) judges_.push_back(MakeDatabaseJudge(this));
}

void RedisWorkload::Begin() {
  if (stage_ != Stage::kWaiting) return;
  stage_ = Stage::kRunning;
  ScheduleStep();
}

void RedisWorkload::Send(const Probe& probe) {
  // Unlike SET, APPEND needs the key's leader in every kind of bucket.
  const RedisCommand write = {plan().HasSickness() ? "APPEND" : "SET",
                              fmt::format("probe{}", probe.key), "value"};
  clients_.Ask(probe.node, plan().redis->database, {write},
               [probe](const RedisClients::Replies& replies) {
                 probe.done(replies[0].done() ? std::string() : replies[0].value.text);
               });
}

void RedisWorkload::ScheduleStep() {
  const auto most = static_cast<uint64_t>(2 * plan().redis->burst_every.count());
  setting_.world->Schedule(Duration(random_.Below(most)),
                           Event{.kind = Event::Kind::kRedisStep, .node = {}, .peer = {}});
}

void RedisWorkload::OnEvent(const Event& event) {
  if (event.kind == Event::Kind::kRedisReplied) return clients_.OnEvent(event);
  if (stage_ != Stage::kRunning) return;
  RedisJudge& judge = *judges_[random_.Below(judges_.size())];
  for (uint64_t left = random_.Between(1, plan().redis->burst_max); left > 0; --left) judge.Step();
  ScheduleStep();
}

bool RedisWorkload::Finish() {
  constexpr Duration kCatchUpMax = std::chrono::seconds(20);
  if (stage_ == Stage::kFinished) return true;
  if (std::exchange(stage_, Stage::kReading) != Stage::kReading) {
    for (const auto& judge : judges_) judge->ReadBack();
  }
  if (idle()) SendFinalRead();
  if (!idle()) return false;
  if (!catch_up_by_) catch_up_by_ = now() + kCatchUpMax;
  if (now() < *catch_up_by_ && !std::ranges::all_of(judges_, &RedisJudge::CatchUp)) return false;
  Check();
  return true;
}

void RedisWorkload::Check() {
  for (const auto& judge : judges_) judge->Check();
  stage_ = Stage::kFinished;
}

void RedisWorkload::CountCheckers(bool are_checked) {
  // By its class, so that a new checker needs no entry in a list.
  for (const auto& each : judges_) {
    const RedisJudge& judge = *each;
    // A mangled name ends with the length of the class's name, that name, and 'E'.
    std::string_view name = typeid(judge).name();
    name.remove_prefix(name.find_last_of("0123456789") + 1);
    name.remove_suffix(1);
    setting_.world->rules.ChecksData(fmt::format("Redis: {}", name), are_checked);
  }
}

void RedisWorkload::ReadBack(RedisCommand read, std::function<void(const RedisValue&)> then) {
  final_reads_.push_back({std::move(read), std::move(then)});
}

// One at a time, because a node may take few operations at once. Finish repeats a read that failed.
void RedisWorkload::SendFinalRead() {
  if (final_reads_.empty()) return;
  Ask({final_reads_.front().command}, [this](const RedisClients::Replies& replies) {
    if (!replies[0].done() && replies[0].outcome != RedisOutcome::kFailed) return;
    final_reads_.front().then(replies[0].value);
    final_reads_.pop_front();
    SendFinalRead();
  });
}

void RedisWorkload::Violated(Rule rule, const std::string& what) {
  setting_.fail(fmt::format("{}: {}", kRuleNames[static_cast<size_t>(rule)], what));
}

std::map<std::string, uint64_t> RedisWorkload::Counters() const { return clients_.counters(); }

}  // namespace eddy::sim
