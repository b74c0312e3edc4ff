// Clients fill a database with a size limit, several times over, and read it. Each value carries
// the number of its write. A key may be evicted at any time, but once a newer write has been
// acknowledged, or a read has found the key gone, no acknowledged older value may be read again.
// A policy that spares a key must never lose it. Without faults, bursts of writes may exceed the
// limit by a tenth and one value for each node. At rest the cache must fit its limit, and DBSIZE
// must be the number of keys that SCAN lists, in the cache and in the database of the other judges.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "model/types/structures/number.h"
#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class CacheJudge final : public RedisJudge {
 public:
  explicit CacheJudge(RedisContext* context)
      : context_(*context), random_(context->random()), cache_(*context->plan().redis->cache) {}

  void Step() override {
    if (context_.plan().focus == kFocusNone && random_.Chance(1, 20)) return Burst();
    const std::string key = fmt::format("cached{}", random_.Below(kKeys));
    keys_[key].writing || random_.Chance(1, 2) ? Read(key) : Write(key);
  }

  bool CatchUp() override {
    for (const uint32_t database : {cache_, context_.plan().redis->database}) {
      if (const auto found = wrong_.find(database); found != wrong_.end() && !found->second)
        continue;
      Count(database);
      return false;
    }
    return true;
  }

  void Check() override {
    for (const auto& [database, wrong] : wrong_) {
      if (wrong) context_.Violated(wrong->first, wrong->second);
    }
  }

 private:
  static constexpr size_t kValueBytes = 200;
  static constexpr size_t kKeys = 3 * RedisPlan::kCacheBytes / kValueBytes;

  struct Key {
    bool writing = false;
    int64_t spared = 0;  // its last write, if that was acknowledged and the policy may not evict it
    std::set<int64_t> acknowledged;
    int64_t gone_below = 0;  // acknowledged writes before this one have been replaced or evicted
  };

  void Ask(const RedisCommand& command, RedisClients::Then then) {
    context_.clients().Ask(context_.DrawNode(), cache_, {command}, std::move(then));
  }

  node::EvictionPolicy policy() const { return context_.plan().redis->eviction; }
  bool EvictsAnyKey() const {
    return policy() != node::EvictionPolicy::kNoEviction && !EvictsOnlyExpiring(policy());
  }

  void Burst() {
    for (size_t number = 0; number < kKeys; ++number) {
      const std::string key = fmt::format("cached{}", number);
      if (!keys_[key].writing) Write(key);
    }
  }

  void CheckSize() {
    if (context_.plan().focus != kFocusNone || std::exchange(is_sizing_, true)) return;
    Ask({"DBSIZE"}, [this](const RedisClients::Replies& replies) {
      is_sizing_ = false;
      const uint64_t keys_max =
          RedisPlan::kCacheBytes * 11 / 10 / kValueBytes + context_.plan().nodes;
      if (!replies[0].done() || std::cmp_less_equal(replies[0].value.number(), keys_max)) return;
      context_.Violated(Rule::kEvictions, fmt::format("the cache holds {} keys while clients write",
                                                      replies[0].value.number()));
    });
  }

  void Write(const std::string& name) {
    const int64_t number = ++writes_;
    RedisCommand set = {"SET", name, fmt::format("{:x<{}}", number, kValueBytes)};
    const Plan& plan = context_.plan();
    const bool expires = random_.Chance(EvictsOnlyExpiring(policy()) ? 11 : 4, 12);
    if (expires) {
      const bool clocks_agree = plan.clock_skew_max.count() == 0 && plan.drift_ppm_max == 0;
      set.insert(set.end(), {"PX", clocks_agree && random_.Chance(1, 2) ? "300" : "100000000"});
    }
    keys_[name].writing = true;
    keys_[name].spared = 0;
    Ask(set, [this, name, number, expires](const RedisClients::Replies& replies) {
      Key& key = keys_[name];
      key.writing = false;
      if (!replies[0].done() || replies[0].value.text != "OK") return;
      CheckSize();
      if (!expires && !EvictsAnyKey()) key.spared = number;
      key.acknowledged.insert(number);
      key.gone_below = std::max(key.gone_below, number);
    });
  }

  void Read(const std::string& name) {
    const Key& before = keys_[name];
    const int64_t newest = before.acknowledged.empty() ? 0 : *before.acknowledged.rbegin();
    Ask({"GET", name}, [this, name, newest, spared = before.spared,
                        least = before.gone_below](const RedisClients::Replies& replies) {
      if (!replies[0].done() || !context_.plan().AllConnected()) return;
      Key& key = keys_[name];
      const std::string& value = replies[0].value.text;
      if (replies[0].value.null()) {
        if (spared != 0 && spared == key.spared) {
          context_.Violated(
              Rule::kEvictions,
              fmt::format("{} has no expiry, and was evicted under {}", name, NameOf(policy())));
        }
        key.gone_below = std::max(key.gone_below, newest + 1);
        return;
      }
      const int64_t number = types::ParseInteger(value.substr(0, value.find('x'))).value_or(0);
      if (number >= least || !key.acknowledged.contains(number)) return;
      context_.Violated(Rule::kEvictions,
                        fmt::format("GET {} returned write {}, which had been replaced or evicted",
                                    name, number));
    });
  }

  // Two keys at a time, because a simulated store takes few reads at once. After an error the next
  // call goes on where this one has stopped.
  void Count(uint32_t database) {
    auto& wrong = wrong_[database];
    if (!wrong) wrong = {Rule::kCounts, fmt::format("database {} cannot be counted", database)};
    const RedisCommand command =
        cursor_ ? RedisCommand{"SCAN", *cursor_, "COUNT", "2"} : RedisCommand{"DBSIZE"};
    context_.clients().Ask(context_.DrawNode(), database, {command},
                           [this, database](const RedisClients::Replies& replies) {
                             if (!replies[0].done()) return;
                             if (!cursor_) return Compare(database, replies[0].value.number());
                             const std::vector<RedisValue>& page = replies[0].value.items;
                             for (const RedisValue& key : page[1].items) listed_.insert(key.text);
                             cursor_ = page[0].text;
                             if (cursor_ == "0") cursor_.reset();
                             Count(database);
                           });
  }

  void Compare(uint32_t database, int64_t counted) {
    const size_t listed = std::exchange(listed_, {}).size();
    cursor_ = "0";
    auto& wrong = wrong_[database];
    wrong.reset();
    if (std::cmp_not_equal(counted, listed)) {
      wrong = {Rule::kCounts, fmt::format("DBSIZE of database {} is {}, and SCAN lists {} keys",
                                          database, counted, listed)};
    } else if (database == cache_ && EvictsAnyKey() &&
               listed * kValueBytes > RedisPlan::kCacheBytes) {
      wrong = {Rule::kEvictions,
               fmt::format("the cache keeps {} keys, which is over its limit", listed)};
    }
  }

  RedisContext& context_;
  Random& random_;
  const uint32_t cache_;
  int64_t writes_ = 0;
  bool is_sizing_ = false;
  std::map<std::string, Key> keys_;
  std::optional<std::string> cursor_ = "0";  // nullopt: all keys are listed
  std::set<std::string> listed_;
  // By database, what its last count has shown; nullopt: nothing is wrong.
  std::map<uint32_t, std::optional<std::pair<Rule, std::string>>> wrong_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeCacheJudge(RedisContext* context) {
  return std::make_unique<CacheJudge>(context);
}

}  // namespace eddy::sim
