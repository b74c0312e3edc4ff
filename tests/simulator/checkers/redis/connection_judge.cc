// Connections to two logged databases see only what one Redis server could show them.
//
// - One serial order explains the replies of all pipelines, also across SELECT (SequenceHistory).
// - Behind a temporary error, no command succeeds. Each pipeline also appends to a key of its own,
//   which has to hold the first of those appends, among them all acknowledged and no refused one.
// - EXEC aborts after a WATCH that has failed.
// - Of the clients that MOVE a key, one succeeds at most, and a concurrent write is not lost.
// - Subscribers and caches are as ListenerChecker demands, and reads as RegisterChecker does.
// - Clients that subscribe and unsubscribe while messages flow are as SubscriptionChecker demands.
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/checkers/redis/listener_checker.h"
#include "tests/simulator/checkers/redis/redis_judge.h"
#include "tests/simulator/checkers/redis/register_checker.h"
#include "tests/simulator/checkers/redis/sequence_history.h"
#include "tests/simulator/checkers/redis/subscription_checker.h"
#include "tests/simulator/redis/connection_plan.h"

namespace eddy::sim {

namespace {

class ConnectionJudge final : public RedisJudge {
 public:
  explicit ConnectionJudge(RedisContext* context)
      : context_(*context),
        random_(context->random()),
        listeners_(context),
        registers_(context),
        subscriptions_(context) {}

  void Step() override {
    listeners_.Step();
    registers_.Step();
    subscriptions_.Step();
    PublishDirectly();
    if (!audits_.empty()) SendAudit();
    const uint64_t kind = random_.Below(16);
    if (kind == 0) return RaceToMove();
    if (kind < 3) return WatchAndCommit();
    SendPipeline(kind < 6 ? std::vector<RedisCommand>(4, {"GET", "count0"}) : DrawPipeline());
  }

  void Check() override {
    if (const std::string wrong = history_.Check(); !wrong.empty()) {
      context_.Violated(Rule::kOrder, wrong);
    }
  }

 private:
  using Replies = RedisClients::Replies;
  // Reads that are repeated until they succeed.
  struct Audit {
    std::vector<RedisCommand> reads;
    RedisClients::Then check;
  };

  static RedisCommand Select(uint32_t database) { return {"SELECT", std::to_string(database)}; }

  std::vector<RedisCommand> DrawPipeline() {
    static constexpr const char* kAnnounce =
        "local message = ARGV[1] .. '#' .. redis.call('INCR', ARGV[1]) "
        "redis.call('PUBLISH', ARGV[2], message) return message";
    const std::string name = fmt::format("pipeline{}", ++names_);
    std::vector<RedisCommand> commands;
    int messages = 0;
    for (uint64_t left = random_.Between(1, 7); left > 0; --left) {
      const uint64_t kind = random_.Below(12);
      const std::string counter = fmt::format("count{}", random_.Below(3) / 2);
      if (kind < 5) {
        commands.push_back({kind < 3 ? "INCR" : "GET", counter});
      } else if (kind < 8) {
        commands.push_back({"APPEND", name, std::to_string(left)});
      } else if (kind == 8) {
        commands.push_back(Select(kSecondLoggedDatabase));
        commands.push_back({random_.Chance(1, 2) ? "INCR" : "GET", "count2"});
        commands.push_back(Select(context_.plan().redis->database));
      } else if (kind == 9 && context_.plan().focus != "power-loss") {  // it is not synced
        commands.push_back(
            {"PUBLISH", ListenerChecker::kLoggedChannel, fmt::format("{}#{}", name, ++messages)});
      } else {
        commands.push_back(
            {"EVAL", kAnnounce, "0", ListenerChecker::kCounter, ListenerChecker::kLoggedChannel});
      }
    }
    return commands;
  }

  void SendPipeline(const std::vector<RedisCommand>& commands) {
    context_.Ask(commands, [this, commands, sent_at = context_.now()](const Replies& replies) {
      std::vector<SequenceHistory::Command> counted;
      bool has_failed = false;
      for (size_t i = 0; i < commands.size(); ++i) {
        const std::string& name = commands[i][0];
        has_failed |= !replies[i].done();
        if (!replies[i].done() || name == "SELECT") continue;
        if (has_failed) context_.Violated(Rule::kOrder, name + " has succeeded behind a failure");
        if (name == "PUBLISH") listeners_.NotePublished(sent_at, commands[i][2]);
        if (name == "EVAL") listeners_.NotePublished(sent_at, replies[i].value.text);
        if (name == "GET" || name == "INCR") {
          counted.push_back({name, commands[i][1], replies[i].value.number()});
        }
      }
      history_.Add(counted);
      CheckAppends(commands, replies);
    });
  }

  void CheckAppends(const std::vector<RedisCommand>& commands, const Replies& replies) {
    std::string key;
    std::string least;
    std::string most;
    bool is_refused = false;
    for (size_t i = 0; i < commands.size(); ++i) {
      is_refused |= replies[i].refused() || replies[i].value.text.starts_with("TIMEOUT");
      if (commands[i][0] != "APPEND") continue;
      key = commands[i][1];
      if (!is_refused) most += commands[i][2];
      if (!replies[i].done()) continue;
      least += commands[i][2];
      if (replies[i].value.number() != std::ssize(least)) {
        context_.Violated(Rule::kOrder, fmt::format("an APPEND to {} is out of its place", key));
      }
    }
    if (key.empty() || (!is_refused && least == most)) return;
    audits_.push_back({{{"GET", key}}, [this, key, least, most](const Replies& read) {
                         const std::string& found = read[0].value.text;
                         if (found.starts_with(least) && most.starts_with(found)) return;
                         context_.Violated(Rule::kOrder,
                                           fmt::format("{} holds '{}', instead of '{}' to '{}'",
                                                       key, found, least, most));
                       }});
  }

  void SendAudit() {
    const Audit audit = std::move(audits_.front());
    audits_.pop_front();
    context_.Ask(audit.reads, [this, audit](const Replies& replies) {
      replies.front().done() && replies.back().done() ? audit.check(replies)
                                                      : audits_.push_back(audit);
    });
  }

  void PublishDirectly() {
    const NodeIndex at = context_.DrawNode();
    const std::string series = fmt::format("n{}.{}", at.value, context_.node(at).life());
    const std::string message = fmt::format("{}#{}", series, ++direct_messages_[series]);
    context_.clients().Ask(at, 0, {{"PUBLISH", ListenerChecker::kDirectChannel, message}},
                           [](const Replies&) {});
  }

  void WatchAndCommit() {
    const auto id = context_.clients().Open(context_.DrawNode(), context_.plan().redis->database);
    context_.clients().Send(
        id, {RedisCommand{"WATCH", "watched"}}, [this, id](const Replies& watched) {
          if (watched[0].done()) return context_.clients().Close(id);
          context_.clients().Send(
              id, {{"MULTI"}, {"INCR", "watched"}, {"EXEC"}}, [this, id](const Replies& replies) {
                context_.clients().Close(id);
                if (replies.back().value.items.empty()) return;
                context_.Violated(Rule::kOrder, "EXEC has committed after its WATCH had failed");
              });
        });
  }

  void RaceToMove() {
    const std::string key = fmt::format("moved{}", ++names_);
    context_.Ask({{"SET", key, "old"}}, [this, key](const Replies& set) {
      if (!set[0].done()) return;
      for (int clients = 0; clients < 2; ++clients) {
        context_.Ask({{"MOVE", key, std::to_string(kSecondLoggedDatabase)}},
                     [this, key](const Replies& moved) {
                       moves_[key] += moved[0].value.number();
                       if (moves_[key] <= 1) return;
                       context_.Violated(Rule::kMoves, "two clients have moved " + key);
                     });
      }
      AppendDuringMove(key, random_.Below(6));
    });
  }

  void AppendDuringMove(const std::string& key, uint64_t reads_before) {
    if (reads_before > 0) {
      return context_.Ask(
          {RedisCommand{"GET", "count0"}},
          [this, key, reads_before](const Replies&) { AppendDuringMove(key, reads_before - 1); });
    }
    context_.Ask({{"APPEND", key, "new"}}, [this, key](const Replies& appended) {
      if (!appended[0].done()) return;
      audits_.push_back({{{"GET", key}, Select(kSecondLoggedDatabase), {"GET", key}},
                         [this, key](const Replies& read) {
                           const std::string both = read[0].value.text + read[2].value.text;
                           if (both.contains("old") && both.contains("new")) return;
                           context_.Violated(Rule::kMoves, "MOVE has lost a write to " + key);
                         }});
    });
  }

  RedisContext& context_;
  Random& random_;
  ListenerChecker listeners_;
  RegisterChecker registers_;
  SubscriptionChecker subscriptions_;
  SequenceHistory history_;
  uint64_t names_ = 0;
  std::deque<Audit> audits_;
  std::map<std::string, uint64_t> direct_messages_;  // by series
  std::map<std::string, int64_t> moves_;             // that have succeeded, by key
};

}  // namespace

std::unique_ptr<RedisJudge> MakeConnectionJudge(RedisContext* context) {
  return std::make_unique<ConnectionJudge>(context);
}

}  // namespace eddy::sim
