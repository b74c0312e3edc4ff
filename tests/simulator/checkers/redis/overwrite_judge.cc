// A client writes a new key of any type. As soon as that is acknowledged, another client replaces
// it with a plain SET, through any node. From then on the key must be that string, and absent once
// the string has expired.
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class OverwriteJudge final : public RedisJudge {
 public:
  explicit OverwriteJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    const std::string key = fmt::format("overwritten{}", ++keys_);
    const std::vector<RedisCommand> writes = {{"INCRBY", key, "100"},
                                              {"SET", key, "old"},
                                              {"HSET", key, "field", "old"},
                                              {"SADD", key, "a", "b", "c", "d", "e", "f"},
                                              {"RPUSH", key, "old"}};
    context_.Ask({writes[random_.Below(writes.size())]},
                 [this, key](const RedisClients::Replies& replies) {
                   if (replies[0].done()) Overwrite(key);
                 });
  }

  void ReadBack() override {
    for (const auto& entry : finals_) {
      context_.ReadBack({"GET", entry.first}, [this, entry](const RedisValue& value) {
        Expect(entry.first, value, entry.second);
      });
    }
  }

 private:
  void Overwrite(const std::string& key) {
    const bool expires = context_.plan().clock_skew_max.count() == 0 &&
                         context_.plan().drift_ppm_max == 0 && random_.Chance(1, 4);
    RedisCommand set = {"SET", key, "0"};
    if (expires) set.insert(set.end(), {"PX", "1"});
    context_.Ask({set}, [this, key, expires](const RedisClients::Replies& replies) {
      if (!replies[0].done()) return;
      finals_[key] = expires ? "" : "0";
      if (!expires) Read(key);
    });
  }

  void Read(const std::string& key) {
    context_.Ask({{"GET", key}}, [this, key](const RedisClients::Replies& replies) {
      const bool wrong_type = replies[0].value.text.starts_with("WRONGTYPE");
      if (replies[0].done() || wrong_type) Expect(key, replies[0].value, "0");
    });
  }

  void Expect(const std::string& key, const RedisValue& found, const std::string& expected) {
    if (found.text == expected) return;
    context_.Violated(Rule::kOverwrites,
                      fmt::format("GET {} returned '{}' after SET 0{}", key, Describe(found),
                                  expected.empty() ? " has expired" : ""));
  }

  RedisContext& context_;
  Random& random_;
  uint64_t keys_ = 0;
  std::map<std::string, std::string> finals_;  // by key; empty: absent
};

}  // namespace

std::unique_ptr<RedisJudge> MakeOverwriteJudge(RedisContext* context) {
  return std::make_unique<OverwriteJudge>(context);
}

}  // namespace eddy::sim
