// A few clients send random commands on one new key at the same time, through any node: plain SET
// and DEL, commands that read and then write, changes of the expiry, scripts and WATCH. Some order
// of all these commands must respect real time and explain every reply, as on a single Redis
// server.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

constexpr const char* kRewriteScript =
    "local value = (redis.call('GET', KEYS[1]) or '') .. ARGV[1] "
    "redis.call('SET', KEYS[1], value) return value";
constexpr const char* kSetScript = "return redis.call('SET', KEYS[1], ARGV[1])";
constexpr const char* kCountScript =
    "local count = redis.call('INCR', KEYS[1]) redis.call('PEXPIREAT', KEYS[1], ARGV[1]) "
    "return count";

enum class KeyAction : uint8_t {
  kGet,
  kExpireTime,
  kSet,
  kSetExpiring,
  kSetByScript,
  kDel,
  kGetDel,
  kGetSet,
  kSetIfAbsent,
  kSetIfPresent,
  kAppend,
  kAppendByScript,
  kIncr,
  kIncrByScript,
  kExpire,
  kPersist,
  kGetEx,
  kHSet,
  kWatch,  // WATCH, GET, and then SET in a transaction
  kCount
};

struct KeyCall {
  KeyAction action = KeyAction::kGet;
  std::string value = {};    // digits
  std::string expiry = {};   // in milliseconds since 1970
  std::string watched = {};  // what the GET after WATCH has returned
  uint64_t sent_at = 0;
  uint64_t replied_at = UINT64_MAX;       // never, if its outcome is unknown
  std::optional<std::string> reply = {};  // nullopt: likewise
  bool has_effect = true;
};

// The key on a single server.
struct ModelKey {
  static constexpr const char* kHash = "WRONGTYPE";  // as the value, and as the reply

  std::optional<std::string> value;
  std::string expiry = "-1";

  friend auto operator<=>(const ModelKey&, const ModelKey&) = default;
};

bool NeedsString(KeyAction action) {
  using enum KeyAction;
  return std::set{kGet, kGetDel, kGetSet, kAppend, kAppendByScript, kIncr, kIncrByScript, kGetEx}
      .contains(action);
}

// Returns the reply.
std::string RunOnModel(const KeyCall& call, ModelKey* key) {
  const bool exists = key->value.has_value();
  std::string before = key->value.value_or("nil");
  if (before == ModelKey::kHash && NeedsString(call.action)) return before;
  switch (call.action) {
    case KeyAction::kGet:
    case KeyAction::kCount:
      return before;
    case KeyAction::kExpireTime:
      return exists ? key->expiry : "-2";
    case KeyAction::kSet:
    case KeyAction::kSetByScript:
      *key = {call.value};
      return "OK";
    case KeyAction::kSetExpiring:
      *key = {call.value, call.expiry};
      return "OK";
    case KeyAction::kDel:
      *key = {};
      return exists ? "1" : "0";
    case KeyAction::kGetDel:
      *key = {};
      return before;
    case KeyAction::kGetSet:
      *key = {call.value};
      return before;
    case KeyAction::kSetIfAbsent:
      if (!exists) *key = {call.value};
      return exists ? "0" : "1";
    case KeyAction::kSetIfPresent:
      if (exists) key->value = call.value;
      return exists ? "OK" : "nil";
    case KeyAction::kAppend:
      key->value = key->value.value_or("") + "7";
      return std::to_string(key->value->size());
    case KeyAction::kAppendByScript:
      *key = {key->value.value_or("") + "8"};
      return *key->value;
    case KeyAction::kIncrByScript:
      key->expiry = call.expiry;
      [[fallthrough]];
    case KeyAction::kIncr:
      key->value = std::to_string(std::stoll(key->value.value_or("0")) + 1);
      return *key->value;
    case KeyAction::kExpire:
      if (exists) key->expiry = call.expiry;
      return exists ? "1" : "0";
    case KeyAction::kPersist:
      return std::exchange(key->expiry, "-1") == "-1" ? "0" : "1";
    case KeyAction::kGetEx:
      if (exists) key->expiry = call.expiry;
      return before;
    case KeyAction::kHSet:
      if (!exists) key->value = ModelKey::kHash;
      return !exists ? "1" : before == ModelKey::kHash ? "0" : ModelKey::kHash;
    case KeyAction::kWatch:
      if (before != call.watched) return "nil";
      *key = {call.value};
      return "OK";
  }
  return {};
}

RedisCommand CommandOfCall(const std::string& key, const KeyCall& call) {
  switch (call.action) {
    case KeyAction::kGet:
    case KeyAction::kCount:
      return {"GET", key};
    case KeyAction::kExpireTime:
      return {"PEXPIRETIME", key};
    case KeyAction::kSet:
    case KeyAction::kWatch:
      return {"SET", key, call.value};
    case KeyAction::kSetExpiring:
      return {"SET", key, call.value, "PXAT", call.expiry};
    case KeyAction::kSetByScript:
      return {"EVAL", kSetScript, "1", key, call.value};
    case KeyAction::kDel:
      return {"DEL", key};
    case KeyAction::kGetDel:
      return {"GETDEL", key};
    case KeyAction::kGetSet:
      return {"GETSET", key, call.value};
    case KeyAction::kSetIfAbsent:
      return {"SETNX", key, call.value};
    case KeyAction::kSetIfPresent:
      return {"SET", key, call.value, "XX", "KEEPTTL"};
    case KeyAction::kAppend:
      return {"APPEND", key, "7"};
    case KeyAction::kAppendByScript:
      return {"EVAL", kRewriteScript, "1", key, "8"};
    case KeyAction::kIncr:
      return {"INCR", key};
    case KeyAction::kIncrByScript:
      return {"EVAL", kCountScript, "1", key, call.expiry};
    case KeyAction::kExpire:
      return {"PEXPIREAT", key, call.expiry};
    case KeyAction::kPersist:
      return {"PERSIST", key};
    case KeyAction::kGetEx:
      return {"GETEX", key, "PXAT", call.expiry};
    case KeyAction::kHSet:
      return {"HSET", key, "field", "value"};
  }
  return {};
}

std::string TextOfReply(const RedisValue& value) {
  if (value.null()) return "nil";
  if (!value.items.empty()) return TextOfReply(value.items[0]);
  return value.text.contains(ModelKey::kHash) ? ModelKey::kHash : value.text;
}

// Searches for an order, as Wing and Gong do, and remembers the dead ends.
class OrderSearch {
 public:
  explicit OrderSearch(const std::deque<KeyCall>& calls) : calls_(calls) {}

  // `placed`: one bit for each call that comes before.
  bool CanOrder(uint32_t placed, const ModelKey& key) {
    uint64_t first_reply = UINT64_MAX;
    for (size_t i = 0; i < calls_.size(); ++i) {
      if (IsLeft(placed, i)) first_reply = std::min(first_reply, calls_[i].replied_at);
    }
    // What is left may never have taken effect.
    if (first_reply == UINT64_MAX) return true;
    if (!tried_.emplace(placed, key).second) return false;
    for (size_t i = 0; i < calls_.size(); ++i) {
      if (!IsLeft(placed, i) || calls_[i].sent_at > first_reply) continue;
      ModelKey after = key;
      const std::string reply = RunOnModel(calls_[i], &after);
      if (calls_[i].reply.value_or(reply) == reply && CanOrder(placed | 1U << i, after))
        return true;
    }
    return false;
  }

 private:
  bool IsLeft(uint32_t placed, size_t i) const {
    return calls_[i].has_effect && (placed >> i & 1) == 0;
  }

  const std::deque<KeyCall>& calls_;
  std::set<std::pair<uint32_t, ModelKey>> tried_;
};

class HistoryJudge final : public RedisJudge {
 public:
  explicit HistoryJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    // A history has far more commands than a step of the other judges.
    if (!random_.Chance(1, 3)) return;
    History* const history = &histories_.emplace_back();
    history->key = fmt::format("raced{}", histories_.size());
    // With few kinds of commands, each pair of them meets more often.
    history->actions = {KeyAction::kSet, KeyAction::kGet};
    for (int left = 3; left > 0; --left) {
      const uint64_t action = random_.Below(std::to_underlying(KeyAction::kCount));
      history->actions.push_back(static_cast<KeyAction>(action));
    }
    for (int client = 0; client < kClients; ++client) Send(history, kCallsPerClient);
  }

  void ReadBack() override {
    for (History& each : histories_) {
      KeyCall* const call = &each.calls.emplace_back(KeyCall{.sent_at = ++clock_});
      context_.ReadBack({"GET", each.key}, [this, call](const RedisValue& value) {
        Replied(call, {.outcome = RedisOutcome::kDone, .value = value});
      });
    }
  }

  void Check() override {
    for (const History& history : histories_) {
      if (OrderSearch(history.calls).CanOrder(0, {})) continue;
      std::string calls;
      for (const KeyCall& call : history.calls) {
        if (!call.has_effect) continue;
        calls += fmt::format("\n  {}..{} {}{} -> {}", call.sent_at,
                             call.reply ? std::to_string(call.replied_at) : "",
                             call.watched.empty() ? "" : "WATCH " + call.watched + ", ",
                             fmt::join(CommandOfCall(history.key, call), " "),
                             call.reply.value_or("unknown"));
      }
      return context_.Violated(context_.leader_rule(), "no order explains the replies:" + calls);
    }
  }

 private:
  static constexpr int kClients = 3;
  static constexpr int kCallsPerClient = 4;

  struct History {
    std::string key;
    std::vector<KeyAction> actions;
    std::deque<KeyCall> calls;
  };

  void Send(History* history, int calls_left) {
    if (calls_left == 0) return;
    const auto number = static_cast<int64_t>(history->calls.size()) + 1;
    const WallTime expiry =
        kWallAtStart + std::chrono::hours(1) + std::chrono::milliseconds(random_.Below(1'000));
    KeyCall* const call = &history->calls.emplace_back(
        KeyCall{.action = history->actions[random_.Below(history->actions.size())],
                .value = std::to_string(100 * number),
                .expiry = std::to_string(expiry.time_since_epoch().count()),
                .sent_at = ++clock_});
    if (call->action == KeyAction::kWatch) return Watch(history, call, calls_left);
    context_.Ask({CommandOfCall(history->key, *call)},
                 [this, history, call, calls_left](const RedisClients::Replies& replies) {
                   Replied(call, replies[0]);
                   Send(history, calls_left - 1);
                 });
  }

  void Watch(History* history, KeyCall* call, int calls_left) {
    const auto id = context_.clients().Open(context_.DrawNode(), context_.plan().redis->database);
    const auto end = [this, history, calls_left, id] {
      context_.clients().Close(id);
      Send(history, calls_left - 1);
    };
    const auto executed = [this, call, end](const RedisClients::Replies& replies) {
      Replied(call, replies.back());
      // WATCH also aborts for a change that was undone.
      if (call->reply == "nil") call->has_effect = false;
      end();
    };
    context_.clients().Send(
        id, {{"WATCH", history->key}, {"GET", history->key}},
        [this, history, call, id, end, executed](const RedisClients::Replies& replies) {
          call->has_effect = replies[0].done() && replies[1].done();
          if (!call->has_effect) return end();
          call->watched = TextOfReply(replies[1].value);
          call->sent_at = ++clock_;
          context_.clients().Send(id, {{"MULTI"}, CommandOfCall(history->key, *call), {"EXEC"}},
                                  executed);
        });
  }

  void Replied(KeyCall* call, const RedisReply& reply) {
    call->has_effect = !reply.refused();
    if (reply.outcome == RedisOutcome::kUnknown) return;
    call->replied_at = ++clock_;
    call->reply = TextOfReply(reply.value);
  }

  RedisContext& context_;
  Random& random_;
  uint64_t clock_ = 0;  // counts calls and replies
  std::deque<History> histories_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeHistoryJudge(RedisContext* context) {
  return std::make_unique<HistoryJudge>(context);
}

}  // namespace eddy::sim
