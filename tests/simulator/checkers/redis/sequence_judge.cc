// A connection's commands take effect in order across keys, in a database with a replicated log.
// Clients send pipelines that count on a few shared keys, so each reply tells where its command
// stands among those of its key. SequenceHistory looks for an order that explains them.
//
// Each pipeline begins with a write that changes nothing, as when Sidekiq adds its queue to a set
// before each job. That write must not be refused because a later one has overtaken it.
//
// Other clients give two keys the same value with MSET, and no MGET may find them different.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"
#include "tests/simulator/checkers/redis/sequence_history.h"

namespace eddy::sim {

namespace {

class SequenceJudge final : public RedisJudge {
 public:
  explicit SequenceJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    SetAndReadPair();
    for (int clients = 0; clients < 3; ++clients) {
      std::vector<RedisCommand> commands = {{"SADD", "sequences", "same"}};
      for (uint64_t left = random_.Between(2, 4); left > 0; --left) {
        commands.push_back(DrawCommand());
      }
      if (random_.Chance(1, 3)) {
        SendAsScripts(commands);
        continue;
      }
      context_.Ask(commands, [this, commands](const RedisClients::Replies& replies) {
        Note(commands, replies);
      });
    }
  }

  void Check() override {
    if (const std::string wrong = history_.Check(); !wrong.empty())
      context_.Violated(Rule::kOrder, wrong);
  }

 private:
  void SetAndReadPair() {
    const std::string mark = fmt::format("m{}", ++marks_);
    context_.Ask({{"MSET", "left", mark, "right", mark}}, [](const RedisClients::Replies&) {});
    context_.Ask({{"MGET", "left", "right"}}, [this](const RedisClients::Replies& replies) {
      const std::vector<RedisValue>& values = replies[0].value.items;
      if (!replies[0].done() || values[0].text == values[1].text) return;
      context_.Violated(Rule::kMoves, fmt::format("MGET found half of an MSET: '{}' and '{}'",
                                                  values[0].text, values[1].text));
    });
  }

  // Lists grow into chunks, which take longer to read than a counter.
  RedisCommand DrawCommand() {
    const std::string key = fmt::format("sequence{}", random_.Below(2));
    const bool reads = random_.Chance(1, 4);
    if (random_.Chance(1, 2)) return {reads ? "GET" : "INCR", key + "n"};
    return reads ? RedisCommand{"LLEN", key} : RedisCommand{"RPUSH", key, "x"};
  }

  // An unknown script between two others is answered without the leader. The scripts do not
  // declare the keys that they use, and one that calls KEYS has to be sent twice.
  void SendAsScripts(const std::vector<RedisCommand>& commands) {
    std::vector<RedisCommand> scripts;
    for (const RedisCommand& command : commands) {
      const std::string source =
          fmt::format("{}return redis.call(unpack(ARGV))",
                      random_.Chance(1, 8) ? "redis.call('KEYS', 'sequences') " : "");
      scripts.push_back({"EVAL", source, "1", random_.Chance(1, 2) ? "sequence" : command[1]});
      scripts.back().insert(scripts.back().end(), command.begin(), command.end());
      scripts.push_back({"EVALSHA", std::string(40, '0'), "0"});
    }
    context_.Ask(scripts, [this, commands](const RedisClients::Replies& all) {
      RedisClients::Replies replies;
      for (size_t i = 0; i < all.size(); i += 2) replies.push_back(all[i]);
      Note(commands, replies);
    });
  }

  void Note(const std::vector<RedisCommand>& commands, const RedisClients::Replies& replies) {
    std::vector<SequenceHistory::Command> done;
    for (size_t i = 1; i < commands.size(); ++i) {
      if (!replies[i].done()) continue;
      done.push_back({commands[i][0], commands[i][1], replies[i].value.number()});
      if (!done.back().reads() && replies[0].value.text.contains("the key's leader is changing")) {
        context_.Violated(Rule::kOrder, done.back().Text() + " overtook the SADD before it");
      }
    }
    history_.Add(done);
  }

  RedisContext& context_;
  Random& random_;
  uint64_t marks_ = 0;
  SequenceHistory history_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeSequenceJudge(RedisContext* context) {
  return std::make_unique<SequenceJudge>(context);
}

}  // namespace eddy::sim
