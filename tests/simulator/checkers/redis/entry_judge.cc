// A command of a replicated log is decided together with its reply, its messages and the expiries
// that it finds. Scripts store a value, publish it, and return it in a long reply:
//
// - A resent script finds its reply.
// - A node publishes a message at most once in a life, and only that of the try that was stored.
// - Unless links fail, a client's node has the message before the client has its reply. The same
//   holds for the `expired` event of a key that a read finds absent.
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include <fmt/core.h>

#include "node/features/log/messages/reply_records.h"
#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

// The time tells its tries apart.
constexpr const char* kAnnounceScript =
    "local value = table.concat(redis.call('TIME'), '.') "
    "redis.call('SET', KEYS[1], value) redis.call('PUBLISH', KEYS[1], value) "
    "return {value, string.rep('x', tonumber(ARGV[1]))}";
constexpr const char* kSetExpiringScript =
    "redis.call('SET', KEYS[1], 1) return redis.call('PEXPIRE', KEYS[1], 20)";

class EntryJudge final : public RedisJudge {
 public:
  explicit EntryJudge(RedisContext* context) : context_(*context) {}

  void Step() override {
    if (context_.random().Chance(2, 3)) return Announce();
    expiring_.empty() ? SetExpiring() : ReadExpiring();
  }

  void ReadBack() override {
    for (const std::string& key : unanswered_) {
      context_.ReadBack({"GET", key}, [this, key](const RedisValue& value) {
        stored_.emplace_back(key, value.text);
      });
    }
  }

  void Check() override {
    for (const auto& [key, value] : stored_) {
      for (uint32_t index = 0; index < context_.plan().nodes; ++index) {
        CheckHeard(NodeAt(index), key, value);
      }
    }
  }

 private:
  SimNode& NodeAt(uint32_t index) { return context_.node(NodeIndex{static_cast<uint8_t>(index)}); }

  // Whether a message that is published from now on has to reach every node that keeps running.
  bool MustArrive() {
    const Plan& plan = context_.plan();
    const bool is_steady =
        plan.AllConnected() && !plan.HandsOver() && plan.focus != kFocusWrongClock;
    for (uint32_t index = 0; index < plan.nodes; ++index) {
      if (!NodeAt(index).KnowsVersions()) return false;
    }
    return is_steady || plan.OnlyKills();
  }

  void ExpectHeard(NodeIndex at, const std::string& channel) {
    const SimNode& asked = context_.node(at);
    if (asked.life() > 1 || !asked.subscriber().HeardOn(channel).empty()) return;
    context_.Violated(Rule::kOnce, fmt::format("the message of {} has not arrived", channel));
  }

  void CheckHeard(const SimNode& at, const std::string& channel, const std::string& expected) {
    std::set<uint64_t> lives;
    for (const SimSubscriber::Heard& heard : at.subscriber().HeardOn(channel)) {
      if (heard.message != expected) {
        context_.Violated(Rule::kOnce, fmt::format("{} has published '{}', but stored '{}'",
                                                   channel, heard.message, expected));
      } else if (!lives.insert(heard.life).second) {
        context_.Violated(Rule::kOnce, fmt::format("the message of {} has come twice", channel));
      }
    }
  }

  void Announce() {
    const std::string key = fmt::format("announced:{}", ++keys_);
    const NodeIndex at = context_.DrawNode();
    const RedisCommand script = {"EVAL", kAnnounceScript, "1", key,
                                 std::to_string(SimSubscriber::kRowReplyBytesMax)};
    const auto take = [this, key, at,
                       must_arrive = MustArrive()](const RedisClients::Replies& replies) {
      const RedisReply& reply = replies[0];
      if (reply.value.text.contains(node::kLostReply)) {
        context_.Violated(Rule::kOnce, fmt::format("the reply for {} is lost", key));
      }
      if (reply.done()) {
        stored_.emplace_back(key, reply.value.Texts().at(0));
        if (must_arrive) ExpectHeard(at, key);
      } else if (reply.refused()) {
        stored_.emplace_back(key, "");
      } else {
        unanswered_.push_back(key);
      }
    };
    context_.clients().Ask(at, context_.plan().redis->database, {script}, take);
  }

  void SetExpiring() {
    const std::string key = fmt::format("{}{}", SimSubscriber::kWatchedPrefix, ++keys_);
    stored_.emplace_back(key, "expired");
    context_.Ask({RedisCommand{"EVAL", kSetExpiringScript, "1", key}},
                 [this, key, must_arrive = MustArrive()](const RedisClients::Replies& replies) {
                   if (replies[0].done() && must_arrive) expiring_.push_back(key);
                 });
  }

  void ReadExpiring() {
    const std::string key = expiring_.front();
    expiring_.pop_front();
    const NodeIndex at = context_.DrawNode();
    context_.clients().Ask(at, context_.plan().redis->database, {RedisCommand{"GET", key}},
                           [this, key, at](const RedisClients::Replies& replies) {
                             if (replies[0].done() && replies[0].value.null()) ExpectHeard(at, key);
                           });
  }

  RedisContext& context_;
  uint64_t keys_ = 0;
  // Channels, each with the only message that it may have; empty: none.
  std::vector<std::pair<std::string, std::string>> stored_;
  std::vector<std::string> unanswered_;
  std::deque<std::string> expiring_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeEntryJudge(RedisContext* context) {
  return std::make_unique<EntryJudge>(context);
}

}  // namespace eddy::sim
