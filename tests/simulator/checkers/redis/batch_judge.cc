// Clients change several keys of one slot with one command: MULTI, a script, SMOVE or MSET. Each
// leaves marks of its own, and most remove one and add others, because a full disk treats the two
// differently. In the end all marks of a command are there or none: all if it was acknowledged, and
// none if it was refused.
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

constexpr const char* kTodoSet = "{batch}todo";
constexpr const char* kDoneSet = "{batch}done";
constexpr const char* kLogHash = "{batch}log";
constexpr const char* kBatchScript =
    "return {redis.call('SREM', KEYS[1], ARGV[1]), redis.call('SADD', '{batch}done', ARGV[1]), "
    "redis.call('HSET', '{batch}log', ARGV[1], 1)}";
constexpr const char* kEndlessScript = "redis.call('SADD', KEYS[1], ARGV[1]) while true do end";

class BatchJudge final : public RedisJudge {
 public:
  explicit BatchJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    const std::string mark = fmt::format("m{}", ++marks_);
    if (random_.Chance(1, 5)) return SetTwo(mark);
    context_.Ask({{"SADD", kTodoSet, mark}}, [this, mark](const RedisClients::Replies& replies) {
      if (replies[0].done()) Finish(mark);
    });
  }

  void ReadBack() override {
    const auto read = [&](RedisCommand command, std::set<std::string>* marks) {
      context_.ReadBack(std::move(command), [marks](const RedisValue& value) {
        for (std::string& mark : value.Texts()) marks->insert(std::move(mark));
      });
    };
    read({"SMEMBERS", kTodoSet}, &todo_);
    read({"SMEMBERS", kDoneSet}, &done_);
    read({"HKEYS", kLogHash}, &logged_);
    for (auto& [mark, pair] : pairs_) {
      context_.ReadBack(
          {"EXISTS", pair.keys[0], pair.keys[1]},
          [there = &pair.there](const RedisValue& count) { *there = count.number(); });
    }
  }

  void Check() override {
    for (const auto& [mark, batch] : batches_) CheckBatch(mark, batch);
    for (const auto& [mark, pair] : pairs_) {
      const bool torn = pair.atomic && pair.there == 1;
      const bool lost = pair.outcome == RedisOutcome::kDone && pair.there != 2;
      const bool lied = pair.outcome == RedisOutcome::kRefused && pair.there != 0;
      if (!torn && !lost && !lied) continue;
      context_.Violated(lied ? Rule::kRefusals : Rule::kMoves,
                        fmt::format("{}MSET of {} has set {} of 2 keys", lied ? "the refused " : "",
                                    mark, pair.there));
    }
  }

 private:
  struct Batch {
    std::string command;
    RedisOutcome outcome = RedisOutcome::kUnknown;
    bool removed = false;  // by its reply; in a partition it may not have seen the mark
  };
  struct Pair {
    std::vector<std::string> keys;
    bool atomic = true;
    RedisOutcome outcome = RedisOutcome::kUnknown;
    int64_t there = 0;
  };

  std::vector<RedisCommand> DrawBatch(const std::string& mark) {
    if (random_.Chance(1, 50)) return {{"EVAL", kEndlessScript, "1", kDoneSet, mark}};
    switch (random_.Below(6)) {
      case 0:
        return {{"SMOVE", kTodoSet, kDoneSet, mark}};
      case 1:
        return {{"EVAL", kBatchScript, "1", kTodoSet, mark}};
      case 2:
        return {{"EVAL", kBatchScript, "3", kTodoSet, kDoneSet, kLogHash, mark}};
      default:
        return {{"MULTI"},
                {"SREM", kTodoSet, mark},
                {"SADD", kDoneSet, mark},
                {"HSET", kLogHash, mark, "1"},
                {"EXEC"}};
    }
  }

  void Finish(const std::string& mark) {
    std::vector<RedisCommand> commands = DrawBatch(mark);
    Batch* const batch = &batches_[mark];
    batch->command = commands[0][0];
    context_.Ask(commands, [batch](const RedisClients::Replies& replies) {
      const std::vector<std::string> results = replies.back().value.Texts();
      batch->outcome = replies.back().outcome;
      batch->removed = !results.empty() && results[0] == "1";
    });
  }

  void SetTwo(const std::string& mark) {
    const bool one_tag = random_.Chance(2, 3);
    const std::string prefix = (one_tag ? "{batch}" : "") + mark;
    Pair* const pair = &pairs_[mark];
    pair->keys = {prefix + "a", prefix + "b"};
    pair->atomic = one_tag || context_.plan().redis->database != 0;
    context_.Ask(
        {{"MSET", pair->keys[0], mark, pair->keys[1], mark}},
        [pair](const RedisClients::Replies& replies) { pair->outcome = replies[0].outcome; });
  }

  void CheckBatch(const std::string& mark, const Batch& batch) {
    const bool removed = !todo_.contains(mark);
    const bool added = done_.contains(mark);
    const bool logged = logged_.contains(mark);
    const bool moves = batch.command == "SMOVE";
    const bool whole = moves ? removed == added : added == logged && (added || !removed);
    const bool as_replied =
        batch.outcome != RedisOutcome::kDone || (removed == batch.removed && (moves || added));
    const bool lied = batch.outcome == RedisOutcome::kRefused && (removed || added || logged);
    if (whole && as_replied && !lied) return;
    context_.Violated(lied ? Rule::kRefusals : (moves ? Rule::kMoves : Rule::kBatches),
                      fmt::format("{}{} of {}: removed {}, added {}, logged {}",
                                  lied ? "the refused " : (as_replied ? "" : "the acknowledged "),
                                  batch.command, mark, removed, added, logged));
  }

  RedisContext& context_;
  Random& random_;
  uint64_t marks_ = 0;
  std::map<std::string, Batch> batches_;  // by mark, as is the next
  std::map<std::string, Pair> pairs_;
  // At the end.
  std::set<std::string> todo_;
  std::set<std::string> done_;
  std::set<std::string> logged_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeBatchJudge(RedisContext* context) {
  return std::make_unique<BatchJudge>(context);
}

}  // namespace eddy::sim
