// Clients increment the fields of a hash through two nodes in opposite orders, so that the sides of
// a partition put them into different records. Later one client counts the fields, while another
// removes those in which it sees both increments. No such field may return.
//
// Other clients delete large sets of which they see all members. In the end each of those is whole
// or gone, also if the delete's outcome is unknown.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class RemovalJudge final : public RedisJudge {
 public:
  explicit RemovalJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    if (random_.Chance(1, 8)) return FillAndDelete(fmt::format("doomed{}", ++names_));
    // Old hashes, because one partition may have ended and another begun since they were filled.
    if (added_.size() < kAddedMin) return Add(fmt::format("tallies{}", ++names_));
    const std::string key = std::move(added_.front());
    added_.pop_front();
    context_.Ask({{"HLEN", key}}, [](const auto&) {});
    context_.Ask({{"EVAL", kRemoveIfBothShow, "1", key}},
                 [this, key](const RedisClients::Replies& replies) {
                   if (replies[0].done()) removed_[key] = replies[0].value.Texts();
                 });
  }

  void ReadBack() override {
    for (const auto& [key, fields] : removed_) {
      context_.ReadBack({"HKEYS", key}, [this, key, fields](const RedisValue& value) {
        for (const std::string& field : value.Texts()) {
          if (std::ranges::count(fields, field) == 0) continue;
          context_.Violated(Rule::kRemovals,
                            fmt::format("the removed field {} of {} is back", field, key));
        }
      });
    }
    for (const std::string& key : filled_) {
      context_.ReadBack({"SMEMBERS", key}, [this, key](const RedisValue& value) {
        const size_t left = value.Texts().size();
        if (left == 0 || (left == kMembers && !deleted_.contains(key))) return;
        context_.Violated(Rule::kDeletes,
                          fmt::format("{} of the {} members of {} are left", left, kMembers, key));
      });
    }
  }

 private:
  static constexpr size_t kAddedMin = 12;
  static constexpr size_t kFields = 6;
  static constexpr size_t kMembers = 12;
  static constexpr const char* kRemoveIfBothShow =
      "local gone = {} for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do "
      "if redis.call('HGET', KEYS[1], field) == '101' then "
      "redis.call('HDEL', KEYS[1], field) gone[#gone + 1] = field end end return gone";
  static constexpr const char* kDeleteIfWhole =
      "if redis.call('SCARD', KEYS[1]) ~= tonumber(ARGV[1]) then return 0 end "
      "return redis.call('DEL', KEYS[1])";

  static bool IsOne(const RedisReply& reply) {
    return reply.done() && reply.value.Texts() == std::vector<std::string>{"1"};
  }

  void Add(const std::string& key) {
    std::vector<RedisCommand> ascending;
    std::vector<RedisCommand> descending;
    for (size_t i = 0; i < kFields; ++i) {
      ascending.push_back({"HINCRBY", key, fmt::format("field{}", i), "1"});
      descending.push_back({"HINCRBY", key, fmt::format("field{}", kFields - 1 - i), "100"});
    }
    context_.Ask(ascending, [](const auto&) {});
    context_.Ask(descending, [this, key](const RedisClients::Replies& replies) {
      if (replies[0].done()) added_.push_back(key);
    });
  }

  void FillAndDelete(const std::string& key) {
    RedisCommand fill = {"SADD", key};
    for (size_t i = 0; i < kMembers; ++i) fill.push_back(fmt::format("member{}", i));
    context_.Ask({fill}, [this, key](const RedisClients::Replies& filled) {
      if (!filled[0].done()) return;
      filled_.push_back(key);
      context_.Ask({{"EVAL", kDeleteIfWhole, "1", key, std::to_string(kMembers)}},
                   [this, key](const RedisClients::Replies& replies) {
                     if (IsOne(replies[0])) deleted_.insert(key);
                   });
    });
  }

  RedisContext& context_;
  Random& random_;
  uint64_t names_ = 0;
  std::deque<std::string> added_;
  std::vector<std::string> filled_;
  // Acknowledged.
  std::map<std::string, std::vector<std::string>> removed_;  // fields, by key
  std::set<std::string> deleted_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeRemovalJudge(RedisContext* context) {
  return std::make_unique<RemovalJudge>(context);
}

}  // namespace eddy::sim
