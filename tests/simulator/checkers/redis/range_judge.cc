// Clients of a linearizable bucket keep consecutive numbers in a collection of any type: they add
// the next ones, remove the lowest, and replace the collection by its highest. It grows into chunks
// and shrinks again. Every reader must find a range without a gap, of the size that the key's index
// reports, and no older than any range that was reported before it asked.
#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

namespace {

// Lua for one type, of the key `k`.
struct RangeType {
  std::string_view size;
  std::string_view all;
  std::string_view add;     // `n`
  std::string_view remove;  // `n`, which is the lowest
};
constexpr std::array<RangeType, 5> kRangeTypes = {{
    {"'LLEN'", "redis.call('LRANGE', k, 0, -1)", "'RPUSH', k, n", "'LPOP', k"},
    {"'ZCARD'", "redis.call('ZRANGE', k, 0, -1)", "'ZADD', k, n, n", "'ZPOPMIN', k"},
    {"'SCARD'", "redis.call('SMEMBERS', k)", "'SADD', k, n", "'SREM', k, n"},
    {"'HLEN'", "redis.call('HKEYS', k)", "'HINCRBY', k, n, 1", "'HDEL', k, n"},
    {"'XLEN'", "{} for i, e in ipairs(redis.call('XRANGE', k, '-', '+')) do all[i] = e[2][2] end",
     "'XADD', k, n .. '-0', 'n', n", "'XDEL', k, n .. '-0'"},
}};

// ARGV: how many to add, how many to remove, and whether to replace. Returns what it has found.
std::string RangeScriptOf(const RangeType& type) {
  return fmt::format(
      "local k = KEYS[1] local size = redis.call({0}, k) local all = {1} "
      "local low, high = 1, 0 "
      "for i, n in ipairs(all) do n = tonumber(n) "
      "  if i == 1 or n < low then low = n end if n > high then high = n end end "
      "if ARGV[3] == '1' and high > 0 then "
      "  redis.call('DEL', k) local n = high redis.call({2}) low = high end "
      "for n = high + 1, high + ARGV[1] do redis.call({2}) end "
      "for n = low, math.min(low + ARGV[2], high) - 1 do redis.call({3}) end "
      "return {{size, all}}",
      type.size, type.all, type.add, type.remove);
}

class RangeJudge final : public RedisJudge {
 public:
  explicit RangeJudge(RedisContext* context)
      : context_(*context),
        random_(context->random()),
        type_(random_.Below(kRangeTypes.size())),
        script_(RangeScriptOf(kRangeTypes[type_])) {}

  void Step() override {
    if (random_.Chance(1, 3)) return type_ < kPlainReads.size() ? SendPlain() : SendScript();
    SendScript();
  }

  void ReadBack() override {
    context_.ReadBack({"EVAL", script_, "1", "range", "0", "0", "0"},
                      [this](const RedisValue& found) { CheckScript(found, known_); });
  }

 private:
  struct Range {
    int64_t low = 1;
    int64_t high = 0;
  };
  static constexpr std::array kPlainReads = {"LRANGE", "ZRANGE", "SMEMBERS", "HKEYS"};
  static constexpr int64_t kSizeUsualMax = 30;

  void SendScript() {
    const bool is_long = known_.high - known_.low > kSizeUsualMax;
    const auto adds = static_cast<int64_t>(random_.Below(is_long ? 2 : 6));
    const auto removes = static_cast<int64_t>(random_.Below(is_long ? 6 : 3));
    const bool replaces = random_.Chance(1, 20);
    // A second key makes it a transaction.
    RedisCommand eval = {"EVAL", script_, "1", "range"};
    if (random_.Chance(1, 4)) eval = {"EVAL", script_, "2", "range", "beside-range"};
    eval.insert(eval.end(), {std::to_string(adds), std::to_string(removes), replaces ? "1" : "0"});
    context_.Ask({eval}, [=, this, before = known_](const RedisClients::Replies& replies) {
      if (replies[0].outcome == RedisOutcome::kFailed) return Violated(Describe(replies[0].value));
      if (!replies[0].done()) return;
      const Range found = CheckScript(replies[0].value, before);
      for (int64_t n = found.high + 1; n <= found.high + adds; ++n) {
        if (!added_.insert(n).second) Violated(fmt::format("two clients have added {}", n));
      }
      Note({replaces ? found.high : std::min(found.low + removes, found.high), found.high + adds});
    });
  }

  // Commands outside of scripts, which share a vote.
  void SendPlain() {
    RedisCommand read = {kPlainReads[type_], "range"};
    if (type_ < 2) read.insert(read.end(), {"0", "-1"});
    const std::string lowest = std::to_string(known_.low < known_.high ? known_.low : 0);
    const std::array<RedisCommand, kPlainReads.size()> removals = {{
        {"LTRIM", "range", "-12", "-1"},
        {"ZREMRANGEBYRANK", "range", "0", "-13"},
        {"SREM", "range", lowest},
        {"HDEL", "range", lowest},
    }};
    if (random_.Chance(1, 3)) return context_.Ask({removals[type_]}, [](const auto&) {});
    context_.Ask({read}, [this, before = known_](const RedisClients::Replies& replies) {
      if (replies[0].done()) CheckRange(replies[0].value, before);
    });
  }

  Range CheckScript(const RedisValue& found, const Range& before) {
    if (found.items.size() != 2 || found.items[0].number() != std::ssize(found.items[1].items)) {
      Violated(fmt::format("its size is not that of its elements: {}", Describe(found)));
      return before;
    }
    return CheckRange(found.items[1], before);
  }

  Range CheckRange(const RedisValue& elements, const Range& before) {
    std::vector<int64_t> numbers;
    for (const RedisValue& element : elements.items) numbers.push_back(element.number());
    // Sets and hashes have no order.
    if (type_ == 2 || type_ == 3) std::ranges::sort(numbers);
    const Range found = numbers.empty() ? Range() : Range{numbers.front(), numbers.back()};
    const auto is_gap = [](int64_t one, int64_t next) { return next != one + 1; };
    if (std::ranges::adjacent_find(numbers, is_gap) != numbers.end() || found.low < before.low ||
        found.high < before.high) {
      Violated(
          fmt::format("it holds {} after it has held {} to {}", numbers, before.low, before.high));
    }
    Note(found);
    return found;
  }

  void Note(const Range& range) {
    known_ = {std::max(known_.low, range.low), std::max(known_.high, range.high)};
  }
  void Violated(const std::string& what) { context_.Violated(Rule::kChunks, "range: " + what); }

  RedisContext& context_;
  Random& random_;
  const size_t type_;
  const std::string script_;
  Range known_;  // both ends only rise
  std::set<int64_t> added_;
};

}  // namespace

std::unique_ptr<RedisJudge> MakeRangeJudge(RedisContext* context) {
  return std::make_unique<RangeJudge>(context);
}

}  // namespace eddy::sim
