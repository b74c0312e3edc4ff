// A whole database with a replicated log follows a serial model, through flushes, deletes of large
// sets, trims and changes of leader. Write n is a script that takes effect only on version n - 1,
// so the model knows every state, whichever replies are lost. KEYS, DBSIZE and a script that reads
// all keys must each show one state that existed while they ran.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

class DatabaseJudge final : public RedisJudge {
 public:
  explicit DatabaseJudge(RedisContext* context) : context_(*context), random_(context->random()) {}

  void Step() override {
    // Writes follow each other at once, so that they meet the sweep of the earlier ones.
    constexpr int kWritesInARow = 3;
    if (!std::exchange(is_writing_, true)) Write(kWritesInARow);
  }
  void ReadBack() override { Observe({"EVAL", kReadAll, "0"}, MembersOf); }

 private:
  using State = std::map<std::string, std::set<std::string>>;
  using Texts = std::vector<std::string>;

  // Arguments: the old and the new version, what to delete, a key, and members to add to it.
  static constexpr const char* kWrite =
      "if (redis.call('SMEMBERS', 'version')[1] or '0') ~= ARGV[1] then return 0 end "
      "if ARGV[3] == 'all' then redis.call('FLUSHDB') end "
      "if ARGV[3] == 'key' then redis.call('UNLINK', ARGV[4]) end "
      "if ARGV[3] == 'head' then redis.call('LTRIM', 'list', -2, -1) end "
      "if ARGV[3] == 'tail' then redis.call('LTRIM', 'list', 0, 1) end "
      "if ARGV[5] then redis.call(ARGV[4] == 'list' and 'RPUSH' or 'SADD', unpack(ARGV, 4)) end "
      "redis.call('DEL', 'version', 'version:' .. ARGV[1]) "
      "redis.call('SADD', 'version:' .. ARGV[2], 'x') "
      "return redis.call('SADD', 'version', ARGV[2])";
  static constexpr const char* kReadAll =
      "local all = {} for _, key in ipairs(redis.call('KEYS', '*')) do "
      "local members = key == 'list' and redis.call('LRANGE', key, 0, -1) "
      "or redis.call('SMEMBERS', key) "
      "local count = redis.call(key == 'list' and 'LLEN' or 'SCARD', key) "
      "if type(members) == 'table' then "
      "if count ~= #members then all[#all + 1] = key .. ' has a wrong count' end "
      "for _, member in ipairs(members) do all[#all + 1] = key .. '=' .. member end end end "
      "return all";

  static Texts KeysOf(const State& state) {
    Texts keys;
    for (const auto& [key, members] : state) keys.push_back(key);
    return keys;
  }
  static Texts SizeOf(const State& state) { return {std::to_string(state.size())}; }
  static Texts MembersOf(const State& state) {
    Texts all;
    for (const auto& [key, members] : state) {
      for (const std::string& member : members) all.push_back(fmt::format("{}={}", key, member));
    }
    std::ranges::sort(all);
    return all;
  }

  // A trim keeps two elements. Returns the end that it removes.
  std::string DrawTrim(std::set<std::string>* list) {
    const bool trims_head = random_.Chance(1, 2);
    while (list->size() > 2) list->erase(trims_head ? list->begin() : std::prev(list->end()));
    return trims_head ? "head" : "tail";
  }

  void DrawWrite() {
    // So many members lie in more chunks than are deleted directly.
    constexpr uint64_t kManyMembers = 28;
    constexpr uint64_t kManyElements = 140;  // fill a chunk that neither end shares
    State state = states_.back();
    const std::string before = std::to_string(states_.size() - 1);
    const std::string after = std::to_string(states_.size());
    const bool is_list = random_.Chance(1, 3);
    const std::string key = is_list ? "list" : fmt::format("set{}", random_.Below(2));
    std::string deleted = "nothing";
    if (random_.Chance(1, 4)) {
      deleted = "all";
      state.clear();
    } else if (is_list && state.contains(key)) {
      deleted = DrawTrim(&state[key]);
    } else if (random_.Chance(1, 2)) {
      deleted = "key";
      state.erase(key);
    }
    write_ = {"EVAL", kWrite, "1", "version", before, after, deleted, key};
    // The list's elements ascend and have equal lengths, so the model's set has their order.
    const uint64_t first =
        is_list ? 1'000'000 + states_.size() * kManyElements : random_.Below(kManyMembers);
    const uint64_t many = is_list ? kManyElements : kManyMembers;
    const uint64_t count = random_.Chance(1, 3) ? many : random_.Below(8);
    for (uint64_t member = first; member < first + count; ++member) {
      state[key].insert(write_.emplace_back(std::to_string(member)));
    }
    state.erase("version:" + before);
    state["version:" + after] = {"x"};
    state["version"] = {after};
    states_.push_back(std::move(state));
  }

  void Write(int left) {
    if (acknowledged_ + 1 == states_.size()) DrawWrite();
    if (left == 1) {
      Observe({"EVAL", kReadAll, "0"}, MembersOf);
    } else if (random_.Chance(2, 3)) {
      Observe({"KEYS", "*"}, KeysOf);
    } else {
      Observe({"DBSIZE"}, SizeOf);
    }
    context_.clients().Ask(context_.DrawNode(), RedisPlan::kFlushedDatabase, {write_},
                           [this, left](const RedisClients::Replies& replies) {
                             if (replies[0].done()) ++acknowledged_;
                             is_writing_ = replies[0].done() && left > 1;
                             if (is_writing_) Write(left - 1);
                           });
  }

  void Observe(const RedisCommand& read, const std::function<Texts(const State&)>& expected) {
    const NodeIndex asked = context_.DrawNode();
    if (!context_.node(asked).running()) return;
    const auto check = [this, expected, name = read[0],
                        first = acknowledged_](const RedisClients::Replies& replies) {
      if (!replies[0].done()) return;
      Texts found = replies[0].value.Texts();
      std::ranges::sort(found);
      for (size_t version = first; version < states_.size(); ++version) {
        if (found == expected(states_[version])) return;
      }
      context_.Violated(
          Rule::kLinearizable,
          fmt::format("{} found [{}], which is no version of the database from {} to {}", name,
                      fmt::join(found, " "), first, states_.size() - 1));
    };
    context_.clients().Ask(asked, RedisPlan::kFlushedDatabase, {read}, check);
  }

  RedisContext& context_;
  Random& random_;
  std::vector<State> states_ = {State()};  // by version
  size_t acknowledged_ = 0;
  RedisCommand write_;  // that makes the last state; it is sent until it gets a reply
  bool is_writing_ = false;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeDatabaseJudge(RedisContext* context) {
  return std::make_unique<DatabaseJudge>(context);
}

}  // namespace eddy::sim
