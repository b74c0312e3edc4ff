// A client sends a pipeline of plain writes, read-modify-write commands, scripts and reads for one
// new key. The replies and the final value must be those of running the commands in order, without
// the refused ones. Nothing is checked after a write of unknown outcome, which may land later.
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class PipelineJudge final : public RedisJudge {
 public:
  explicit PipelineJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    const std::string key = fmt::format("pipelined{}", ++keys_);
    std::vector<RedisCommand> commands;
    uint64_t kind = random_.Below(kKinds);
    for (uint64_t left = random_.Between(2, 5); left > 0; --left) {
      // Commands of one kind are the ones that may be in flight together.
      if (random_.Chance(1, 3)) kind = random_.Below(kKinds);
      commands.push_back(CommandOf(kind, key, fmt::format("{},", commands.size())));
    }
    context_.Ask(commands, [this, key, commands](const RedisClients::Replies& replies) {
      Replay(key, commands, replies);
    });
  }

  void ReadBack() override {
    for (const auto& entry : finals_) {
      context_.ReadBack({"GET", entry.first}, [this, entry](const RedisValue& value) {
        if (value.text != entry.second) Differs(entry.first, "the last GET", value, entry.second);
      });
    }
  }

 private:
  static constexpr uint64_t kKinds = 6;

  static RedisCommand CommandOf(uint64_t kind, const std::string& key, const std::string& text) {
    if (kind == 0) return {"GET", key};
    if (kind == 1) return {"EVAL", "return redis.call('APPEND', KEYS[1], ARGV[1])", "1", key, text};
    return {kind % 2 == 0 ? "SET" : "APPEND", key, text};
  }

  void Replay(const std::string& key, const std::vector<RedisCommand>& commands,
              const RedisClients::Replies& replies) {
    std::string value;
    for (size_t i = 0; i < commands.size(); ++i) {
      const std::string& name = commands[i].front();
      if (replies[i].refused() || (name == "GET" && !replies[i].done())) continue;
      if (!replies[i].done()) return;
      std::string expected = value;
      if (name == "SET") {
        value = commands[i].back();
        expected = "OK";
      } else if (name != "GET") {
        value += commands[i].back();
        expected = std::to_string(value.size());
      }
      if (replies[i].value.text == expected) continue;
      return Differs(key, fmt::format("command {} ({})", i + 1, name), replies[i].value, expected);
    }
    finals_[key] = std::move(value);
  }

  void Differs(const std::string& key, const std::string& command, const RedisValue& found,
               const std::string& expected) {
    context_.Violated(Rule::kOrder, fmt::format("{} of {} returned '{}' instead of '{}'", command,
                                                key, Describe(found), expected));
  }

  RedisContext& context_;
  Random& random_;
  uint64_t keys_ = 0;
  std::map<std::string, std::string> finals_;  // by key, where all outcomes are known
};

}  // namespace

std::unique_ptr<RedisJudge> MakePipelineJudge(RedisContext* context) {
  return std::make_unique<PipelineJudge>(context);
}

}  // namespace eddy::sim
