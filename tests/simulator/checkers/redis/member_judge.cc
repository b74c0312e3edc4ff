// Clients remove a member of a sorted set and, once that is acknowledged, add it again through any
// node. The member must be present in the end, even if that node had not seen the removal. Other
// clients move elements between lists in different hash slots, which must never lose one.
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class MemberJudge final : public RedisJudge {
 public:
  explicit MemberJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    if (random_.Chance(1, 4)) return PushAndMove(fmt::format("e{}", ++names_));
    // Old members, because a partition may have begun since they were added.
    if (present_.size() < kPresentMin) return Add(fmt::format("m{}", ++names_));
    const std::string member = std::move(present_.front());
    present_.pop_front();
    context_.Ask({{"ZREM", "members", member}},
                 [this, member](const RedisClients::Replies& replies) {
                   if (replies[0].done()) Add(member);
                 });
  }

  void ReadBack() override {
    context_.ReadBack({"ZRANGE", "members", "0", "-1"}, [this](const RedisValue& value) {
      for (const std::string& member : value.Texts()) std::erase(present_, member);
    });
    for (const char* list : {"from", "to"}) {
      context_.ReadBack({"LRANGE", list, "0", "-1"}, [this](const RedisValue& value) {
        for (const std::string& element : value.Texts()) pushed_.erase(element);
      });
    }
  }

  void Check() override {
    if (!present_.empty()) {
      context_.Violated(Rule::kAdditions,
                        fmt::format("{} is missing after an acknowledged ZADD", present_.front()));
    }
    if (!pushed_.empty()) {
      context_.Violated(Rule::kMoves, fmt::format("LMOVE has lost {}", *pushed_.begin()));
    }
  }

 private:
  static constexpr size_t kPresentMin = 8;

  void Add(const std::string& member) {
    context_.Ask({{"ZADD", "members", "1", member}},
                 [this, member](const RedisClients::Replies& replies) {
                   if (replies[0].done()) present_.push_back(member);
                 });
  }

  void PushAndMove(const std::string& element) {
    context_.Ask({{"RPUSH", "from", element}, {"LMOVE", "from", "to", "LEFT", "RIGHT"}},
                 [this, element](const RedisClients::Replies& replies) {
                   if (replies[0].done()) pushed_.insert(element);
                 });
  }

  RedisContext& context_;
  Random& random_;
  uint64_t names_ = 0;
  // Acknowledged. Reading back erases those that it finds.
  std::deque<std::string> present_;
  std::set<std::string> pushed_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeMemberJudge(RedisContext* context) {
  return std::make_unique<MemberJudge>(context);
}

}  // namespace eddy::sim
