// A client writes a string, a counter or a hash. Some time later, one client deletes or replaces
// the key while another changes its expiry, perhaps on the other side of a partition. The old value
// must not return. A key that nobody deletes must outlive the run, whatever one clock says.
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class ExpiryJudge final : public RedisJudge {
 public:
  explicit ExpiryJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    if (written_.size() < kWaitingKeys) return Write();
    const auto [key, is_hash] = written_.front();
    written_.pop_front();
    if (!random_.Chance(1, 4)) Replace(key, is_hash);
    const std::string ttl = random_.Chance(1, 2) ? "3000" : "4000";
    context_.Ask({is_hash ? RedisCommand{"HEXPIRE", key, ttl, "FIELDS", "1", "field"}
                          : RedisCommand{"EXPIRE", key, ttl}},
                 [](const RedisClients::Replies& /*replies*/) {});
  }

  void ReadBack() override {
    for (const auto& entry : finals_) {
      context_.ReadBack(entry.second.read, [this, entry](const RedisValue& value) {
        if (value.text == entry.second.value) return;
        context_.Violated(Rule::kExpiries,
                          fmt::format("{} is '{}' in the end instead of '{}'", entry.first,
                                      value.text, entry.second.value));
      });
    }
  }

 private:
  static constexpr size_t kWaitingKeys = 4;

  struct Final {
    RedisCommand read;
    std::string value;  // empty: the key is absent
  };

  void Write() {
    const std::string key = fmt::format("session{}", ++keys_);
    const uint64_t kind = random_.Below(3);
    const bool is_hash = kind == 2;
    context_.Ask({is_hash     ? RedisCommand{"HSET", key, "field", "1"}
                  : kind == 1 ? RedisCommand{"INCR", key}
                              : RedisCommand{"SET", key, "1", "EX", "3600"}},
                 [this, key, is_hash](const RedisClients::Replies& replies) {
                   if (!replies[0].done()) return;
                   written_.emplace_back(key, is_hash);
                   finals_[key] = {
                       is_hash ? RedisCommand{"HGET", key, "field"} : RedisCommand{"GET", key},
                       "1"};
                 });
  }

  void Replace(const std::string& key, bool is_hash) {
    const bool deletes = is_hash || random_.Chance(1, 2);
    context_.Ask({deletes ? RedisCommand{"DEL", key} : RedisCommand{"GETSET", key, "new"}},
                 [this, key, deletes](const RedisClients::Replies& replies) {
                   // Both commands return 1 if they have seen the old value.
                   if (replies[0].done() && replies[0].value.text == "1") {
                     finals_[key].value = deletes ? "" : "new";
                   } else {
                     finals_.erase(key);
                   }
                 });
  }

  RedisContext& context_;
  Random& random_;
  uint64_t keys_ = 0;
  std::deque<std::pair<std::string, bool>> written_;  // and whether it is a hash
  std::map<std::string, Final> finals_;               // by key
};

}  // namespace

std::unique_ptr<RedisJudge> MakeExpiryJudge(RedisContext* context) {
  return std::make_unique<ExpiryJudge>(context);
}

}  // namespace eddy::sim
