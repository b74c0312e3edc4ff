// Clients increment each field of a large hash through two nodes, count the fields, and remove
// those in which they see both increments. No such field may return, whichever leaders have counted
// it meanwhile. Other clients delete large sets of which they see all members. In the end each of
// those is whole or gone, also if the delete's outcome is unknown.
#include <cstdint>
#include <deque>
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
    if (random_.Chance(1, 4)) return context_.Ask({{"HLEN", "tallies"}}, [](const auto&) {});
    // Old fields, because one partition may have ended and another begun since they were added.
    if (added_.size() < kAddedMin) return Add(fmt::format("f{}", ++names_));
    const std::string field = std::move(added_.front());
    added_.pop_front();
    context_.Ask({{"EVAL", kRemoveIfBothShow, "1", "tallies", field}},
                 [this, field](const RedisClients::Replies& replies) {
                   if (IsOne(replies[0])) removed_.insert(field);
                 });
  }

  void ReadBack() override {
    context_.ReadBack({"HKEYS", "tallies"}, [this](const RedisValue& value) {
      for (const std::string& field : value.Texts()) {
        if (!removed_.contains(field)) continue;
        context_.Violated(Rule::kRemovals, fmt::format("the removed field {} is back", field));
      }
    });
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
  static constexpr size_t kAddedMin = 24;
  static constexpr size_t kMembers = 12;
  static constexpr const char* kRemoveIfBothShow =
      "if redis.call('HGET', KEYS[1], ARGV[1]) ~= '101' then return 0 end "
      "return redis.call('HDEL', KEYS[1], ARGV[1])";
  static constexpr const char* kDeleteIfWhole =
      "if redis.call('SCARD', KEYS[1]) ~= tonumber(ARGV[1]) then return 0 end "
      "return redis.call('DEL', KEYS[1])";

  static bool IsOne(const RedisReply& reply) {
    return reply.done() && reply.value.Texts() == std::vector<std::string>{"1"};
  }

  void Add(const std::string& field) {
    context_.Ask({{"HINCRBY", "tallies", field, "1"}}, [](const auto&) {});
    context_.Ask({{"HINCRBY", "tallies", field, "100"}},
                 [this, field](const RedisClients::Replies& replies) {
                   if (replies[0].done()) added_.push_back(field);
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
  std::set<std::string> removed_;
  std::set<std::string> deleted_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeRemovalJudge(RedisContext* context) {
  return std::make_unique<RemovalJudge>(context);
}

}  // namespace eddy::sim
