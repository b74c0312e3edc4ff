// A connection's commands take effect in order across keys, in a database with a replicated log.
// Clients send pipelines that count on a few shared keys, so each reply tells where its command
// stands among those of its key. These orders and those of the pipelines must form no cycle. A read
// may take effect after later writes, because it runs again when the leader changes.
//
// Each pipeline begins with a write that changes nothing, as when Sidekiq adds its queue to a set
// before each job. That write must not be refused because a later one has overtaken it.
//
// Other clients give two keys the same value with MSET, and no MGET may find them different.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis_judge.h"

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
    for (const auto& [key, places] : places_) {
      const std::vector<size_t>* before = nullptr;
      for (const auto& [place, commands] : places) {
        for (const size_t earlier : before != nullptr ? *before : std::vector<size_t>()) {
          for (const size_t later : commands) Order(earlier, later);
        }
        before = &commands;
      }
    }
    if (const std::optional<size_t> stuck = FindCycle()) {
      context_.Violated(Rule::kOrder, fmt::format("no order of all pipelines explains {}",
                                                  commands_[*stuck].description));
    }
  }

 private:
  struct Done {
    std::string description;
    std::vector<size_t> followers = {};
    size_t predecessors = 0;
  };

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

  // An unknown script between two others keeps them from becoming one program. The scripts do not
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
    std::optional<size_t> last_write;
    std::optional<size_t> last_read;
    for (size_t i = 1; i < commands.size(); ++i) {
      if (!replies[i].done()) continue;
      const RedisCommand& command = commands[i];
      const bool reads = command[0] == "GET" || command[0] == "LLEN";
      const int64_t count = replies[i].value.number();
      const size_t done = commands_.size();
      commands_.push_back({fmt::format("{} {} = {}", command[0], command[1], count)});
      places_[command[1]][{count, reads}].push_back(done);
      if (last_write) Order(*last_write, done);
      if (last_read && reads) Order(*last_read, done);
      (reads ? last_read : last_write) = done;
    }
    if (last_write && replies[0].value.text.contains("the key's leader is changing")) {
      context_.Violated(Rule::kOrder,
                        commands_[*last_write].description + " overtook the SADD before it");
    }
  }

  void Order(size_t earlier, size_t later) {
    commands_[earlier].followers.push_back(later);
    ++commands_[later].predecessors;
  }

  // Returns the first command that is in a cycle or behind one.
  std::optional<size_t> FindCycle() {
    std::vector<size_t> free;
    for (size_t i = 0; i < commands_.size(); ++i) {
      if (commands_[i].predecessors == 0) free.push_back(i);
    }
    for (size_t next = 0; next < free.size(); ++next) {
      for (const size_t follower : commands_[free[next]].followers) {
        if (--commands_[follower].predecessors == 0) free.push_back(follower);
      }
    }
    for (size_t i = 0; i < commands_.size(); ++i) {
      if (commands_[i].predecessors > 0) return i;
    }
    return std::nullopt;
  }

  RedisContext& context_;
  Random& random_;
  uint64_t marks_ = 0;
  std::vector<Done> commands_;
  // By key, then by the count in the reply; the reads of a count follow its write.
  std::map<std::string, std::map<std::pair<int64_t, bool>, std::vector<size_t>>> places_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeSequenceJudge(RedisContext* context) {
  return std::make_unique<SequenceJudge>(context);
}

}  // namespace eddy::sim
