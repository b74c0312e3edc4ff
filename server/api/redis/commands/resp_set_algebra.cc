// Unions, intersections and differences of sets and sorted sets, as steps on one key each.
#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "model/types/reply.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_reply.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;
using Keys = std::vector<std::string>;

enum class Algebra { kUnion, kIntersection, kDifference };
enum class Aggregate { kSum, kMin, kMax };

struct Combination {
  Algebra algebra = Algebra::kUnion;
  bool scored = false;  // of sorted sets, among which there may be sets
  std::vector<double> weights;
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  std::optional<std::string> store_at;
  bool counts = false;
  int64_t limit = 0;  // of what is counted; 0: none
};

using Scores = std::map<std::string, double>;

double Together(Aggregate aggregate, double a, double b) {
  switch (aggregate) {
    case Aggregate::kSum:
      return std::isnan(a + b) ? 0 : a + b;
    case Aggregate::kMin:
      return std::min(a, b);
    case Aggregate::kMax:
      return std::max(a, b);
  }
  return a;
}

// nullopt: the key is of another type.
std::optional<Scores> ScoresOf(const WholeKey& whole, bool scored, double weight) {
  Scores scores;
  if (whole.type == "set") {
    for (const std::string& member : whole.elements) scores.emplace(member, weight);
  } else if (whole.type == "zset" && scored) {
    for (size_t i = 0; i + 1 < whole.elements.size(); i += 2) {
      const double score = weight * types::ParseScore(whole.elements[i + 1]).value_or(0);
      scores.emplace(whole.elements[i], std::isnan(score) ? 0 : score);
    }
  } else if (whole.type != "none") {
    return std::nullopt;
  }
  return scores;
}

// Returns the bytes of the new members.
size_t Unite(Aggregate aggregate, const Scores& next, Scores* all) {
  size_t bytes = 0;
  for (const auto& [member, score] : next) {
    const auto [known, fresh] = all->try_emplace(member, score);
    if (fresh) {
      bytes += member.size();
    } else {
      known->second = Together(aggregate, known->second, score);
    }
  }
  return bytes;
}

// To the intersection or the difference.
void Narrow(const Combination& how, const Scores& next, Scores* all) {
  const bool differs = how.algebra == Algebra::kDifference;
  for (auto entry = all->begin(); entry != all->end();) {
    const auto found = next.find(entry->first);
    if ((found != next.end()) == differs) {
      entry = all->erase(entry);
      continue;
    }
    if (!differs) entry->second = Together(how.aggregate, entry->second, found->second);
    ++entry;
  }
}

std::vector<std::pair<double, std::string>> ByScore(const Scores& scores) {
  std::vector<std::pair<double, std::string>> sorted;
  for (const auto& [member, score] : scores) sorted.emplace_back(score, member);
  std::ranges::sort(sorted);
  return sorted;
}

void Show(Way* way, const Combination& how, const Scores& scores) {
  std::string reply;
  types::ReplyWriter writer(&reply);
  if (how.with_scores) {
    writer.Pairs(scores.size());
  } else if (how.scored) {
    writer.Array(scores.size());
  } else {
    writer.Set(scores.size());
  }
  for (const auto& [score, member] : ByScore(scores)) {
    writer.Bulk(member);
    if (how.with_scores) writer.Double(score);
  }
  way->Answer({.result = std::move(reply)});
}

constexpr int64_t kLookUpCost = 8;  // in members that are read

// One of the keys that are combined.
struct SetOperand {
  std::string key;
  double weight = 1;
  bool is_sorted = false;
  int64_t size = 0;
};

// Removes and returns the operands that are so large that it is cheaper to look up the members of
// the first one in them than to read them. For an intersection, the smallest becomes the first.
std::vector<SetOperand> TakeLargeOperands(Algebra algebra, std::vector<SetOperand>* operands) {
  if (algebra == Algebra::kIntersection) std::ranges::stable_sort(*operands, {}, &SetOperand::size);
  const auto is_large = [most = kLookUpCost * operands->front().size](const SetOperand& operand) {
    return operand.size > most;
  };
  std::vector<SetOperand> large;
  std::ranges::copy_if(*operands, std::back_inserter(large), is_large);
  std::erase_if(*operands, is_large);
  return large;
}

// The command that looks up some members from `*next` on, which it advances.
std::vector<std::string_view> LookUpWords(const SetOperand& operand, const Scores& all,
                                          Scores::const_iterator* next) {
  constexpr size_t kLookUpBytesMax = size_t{64} << 10;
  std::vector<std::string_view> words;
  words.emplace_back(operand.is_sorted ? "ZMSCORE" : "SMISMEMBER");
  for (size_t bytes = 0; *next != all.end() && bytes < kLookUpBytesMax; ++*next) {
    bytes += words.emplace_back((*next)->first).size();
  }
  return words;
}

void AddLookedUp(std::span<const std::string_view> words, std::string_view reply, double weight,
                 Scores* found) {
  types::ReplyReader reader(reply);
  reader.Next();
  for (const std::string_view member : words.subspan(1)) {
    const types::ReplyValue value = reader.Next().value_or(types::ReplyValue());
    const bool has_score = value.kind == types::ReplyKind::kDouble;
    const double score = has_score ? weight * value.real : weight;
    if (has_score || value.number == 1) found->emplace(member, std::isnan(score) ? 0 : score);
  }
}

RespSteps CombineSets(Way way, std::vector<SetOperand> operands, Combination how) {
  const std::vector<SetOperand> large = TakeLargeOperands(how.algebra, &operands);
  Keys keys;
  for (const SetOperand& operand : operands) keys.push_back(operand.key);
  Scores all;
  size_t bytes = 0;
  for (RespReads reads = way.ReadWhole(keys); !reads.done();) {
    const size_t index = reads.taken();
    const wire::ClientReply found = co_await reads.Next();
    if (way.Failed(found)) co_return;
    const auto scores = ScoresOf(WholeKeyIn(found), how.scored, operands[index].weight);
    if (!scores) {
      way.Error(types::kWrongType);
      co_return;
    }
    if (index == 0 || how.algebra == Algebra::kUnion) {
      bytes += Unite(how.aggregate, *scores, &all);
    } else {
      Narrow(how, *scores, &all);
    }
    if (bytes > kRecordBytesMax) {
      way.Error("ERR nothing done: the union would have more than 64 MiB; combine fewer keys");
      co_return;
    }
  }
  for (const SetOperand& operand : large) {
    Scores found;
    for (auto next = all.cbegin(); next != all.cend();) {
      const std::vector<std::string_view> words = LookUpWords(operand, all, &next);
      wire::ClientRequest look = way.Command(operand.key, words);
      const auto replies = co_await way.Ask(std::move(look));
      if (way.Failed(replies)) co_return;
      AddLookedUp(words, replies[0].result, operand.weight, &found);
    }
    Narrow(how, found, &all);
  }
  const auto size = static_cast<int64_t>(all.size());
  if (how.counts) {
    way.Integer(how.limit > 0 ? std::min(size, how.limit) : size);
    co_return;
  }
  if (!how.store_at) {
    Show(&way, how, all);
    co_return;
  }
  WholeKey stored{.type = how.scored ? "zset" : "set"};
  for (const auto& [member, score] : all) {
    stored.elements.push_back(member);
    if (how.scored) stored.elements.push_back(types::FormatScore(score));
  }
  wire::ClientRequest load = LoadWhole(way.database(), *how.store_at, stored);
  const auto loaded = co_await way.Ask(std::move(load));
  if (!way.Failed(loaded)) way.Integer(size);
}

// At most `count` members from a reply of SSCAN or ZSCAN.
Scores ScannedMembers(std::string_view reply, bool has_scores, int64_t count) {
  types::ReplyReader reader(reply);
  reader.Next();
  reader.Next();  // the cursor
  reader.Next();
  Scores members;
  for (auto next = reader.Next(); next && std::ssize(members) < count; next = reader.Next()) {
    members.emplace(next->text, 0.0);
    if (has_scores) reader.Next();
  }
  return members;
}

// Tries to reach the limit with growing samples of the smallest set, while that is cheaper than
// reading it. Samples grow quickly, because each may make a program run again.
RespSteps CountUpToLimit(Way way, std::vector<SetOperand> operands, Combination how) {
  std::ranges::stable_sort(operands, {}, &SetOperand::size);
  const SetOperand smallest = operands.front();
  const std::string_view scan_name = smallest.is_sorted ? "ZSCAN" : "SSCAN";
  for (int64_t count = how.limit; count <= smallest.size / kLookUpCost; count *= kLookUpCost) {
    const std::string count_text = std::to_string(count);
    wire::ClientRequest scan = way.Command(smallest.key, {scan_name, "0", "COUNT", count_text});
    const auto page = co_await way.Ask(std::move(scan));
    if (way.Failed(page)) co_return;
    bool runs_again = IsPlaceholderReply(page[0]);
    Scores common = ScannedMembers(page[0].result, smallest.is_sorted, count);
    for (size_t i = 1; i < operands.size(); ++i) {
      Scores found;
      for (auto next = common.cbegin(); next != common.cend();) {
        const std::vector<std::string_view> words = LookUpWords(operands[i], common, &next);
        wire::ClientRequest look = way.Command(operands[i].key, words);
        const auto replies = co_await way.Ask(std::move(look));
        if (way.Failed(replies)) co_return;
        runs_again |= IsPlaceholderReply(replies[0]);
        AddLookedUp(words, replies[0].result, 1, &found);
      }
      common = std::move(found);
    }
    if (runs_again || std::ssize(common) >= how.limit) {
      way.Integer(how.limit);
      co_return;
    }
  }
  CombineSets(std::move(way), std::move(operands), std::move(how));
}

RespSteps MeasureAndCombine(Way way, Keys keys, Combination how) {
  std::vector<SetOperand> operands;
  for (size_t i = 0; i < keys.size(); ++i) {
    operands.push_back({.key = keys[i], .weight = how.weights.empty() ? 1 : how.weights[i]});
  }
  // A key of the wrong type keeps the size 0, so it is read, which reports the error.
  const bool reads_all = how.algebra == Algebra::kUnion || (keys.size() == 1 && how.limit == 0);
  const size_t measured = reads_all ? 0 : keys.size();
  const auto request_at = [&](size_t index) {
    const std::string_view name = index < measured ? "SCARD" : "ZCARD";
    return way.Command(keys[index % measured], {name});
  };
  for (RespReads reads(&way.front(), how.scored ? 2 * measured : measured, request_at);
       !reads.done();) {
    const size_t index = reads.taken();
    const wire::ClientReply reply = co_await reads.Next();
    if (reply.error && way.Failed(reply)) co_return;
    if (NumberIn(reply) <= 0) continue;
    operands[index % measured].size = NumberIn(reply);
    operands[index % measured].is_sorted = index >= measured;
  }
  const auto combine = how.limit > 0 ? CountUpToLimit : CombineSets;
  combine(std::move(way), std::move(operands), std::move(how));
}

void RunCombination(const RespCall& call, std::span<const std::string_view> words,
                    Combination how) {
  Keys keys(words.begin(), words.end());
  RunAtomically(call, MeasureAndCombine, std::move(keys), std::move(how));
}

Algebra AlgebraOf(std::string_view command) {
  if (command.find("INTER") != std::string_view::npos) return Algebra::kIntersection;
  return command.find("DIFF") != std::string_view::npos ? Algebra::kDifference : Algebra::kUnion;
}

// [WEIGHTS w ...] [AGGREGATE SUM | MIN | MAX] [WITHSCORES] [LIMIT n]; false: the error was
// answered.
bool ReadCombination(const RespCall& call, std::span<const std::string_view> words, size_t keys,
                     Combination* how) {
  const auto fail = [&](std::string_view error) {
    call.Error(error);
    return false;
  };
  const bool weighs = how->scored && !how->counts && how->algebra != Algebra::kDifference;
  for (size_t at = 0; at < words.size(); ++at) {
    const size_t left = words.size() - at - 1;
    if (WordIs(words[at], "WEIGHTS") && weighs && left >= keys) {
      for (size_t i = 0; i < keys; ++i) {
        const auto weight = types::ParseScore(words[++at]);
        if (!weight) return fail("ERR weight value is not a float");
        how->weights.push_back(*weight);
      }
    } else if (WordIs(words[at], "AGGREGATE") && weighs && left >= 1) {
      ++at;
      if (WordIs(words[at], "MIN")) {
        how->aggregate = Aggregate::kMin;
      } else if (WordIs(words[at], "MAX")) {
        how->aggregate = Aggregate::kMax;
      } else if (!WordIs(words[at], "SUM")) {
        return fail(types::kSyntaxError);
      }
    } else if (WordIs(words[at], "WITHSCORES") && how->scored && !how->store_at && !how->counts) {
      how->with_scores = true;
    } else if (WordIs(words[at], "LIMIT") && how->counts && left >= 1) {
      const auto limit = types::ParseInteger(words[++at]);
      if (!limit || *limit < 0) return fail("ERR LIMIT can't be negative");
      how->limit = *limit;
    } else {
      return fail(types::kSyntaxError);
    }
  }
  return true;
}

// SINTER, SINTERSTORE and similar commands.
void RespRunSetAlgebra(const RespCall& call) {
  Combination how{.algebra = AlgebraOf(call.command.name)};
  const bool stores = call.command.name.ends_with("STORE");
  if (stores) how.store_at = call.arguments[1];
  RunCombination(call, call.arguments.subspan(stores ? 2 : 1), std::move(how));
}

// ZUNION, ZUNIONSTORE, SINTERCARD and similar commands, which say how many keys they have.
void RespRunCountedAlgebra(const RespCall& call) {
  Combination how{.algebra = AlgebraOf(call.command.name),
                  .scored = call.command.name.starts_with('Z')};
  how.counts = call.command.name.ends_with("CARD");
  const bool stores = call.command.name.ends_with("STORE");
  if (stores) how.store_at = call.arguments[1];
  const size_t at = stores ? 2 : 1;
  const auto keys = RespCountedKeys(call, at);
  if (!keys) return;
  const auto options = call.arguments.subspan(at + 1 + keys->size());
  if (ReadCombination(call, options, keys->size(), &how)) {
    RunCombination(call, *keys, std::move(how));
  }
}

}  // namespace

std::span<const RespCommand> RespSetAlgebraCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"SDIFF", -2, kReadOnly, kAllKeys, RespRunSetAlgebra, "set", "1.0.0",
       "Returns the difference of sets."},
      {"SDIFFSTORE", -3, kStore | kCombines, kAllKeys, RespRunSetAlgebra, "set", "1.0.0",
       "Stores the difference of sets."},
      {"SINTER", -2, kReadOnly, kAllKeys, RespRunSetAlgebra, "set", "1.0.0",
       "Returns the intersection of sets."},
      {"SINTERCARD", -3, kReadOnly, KeyPlaces(0, 0, 0, 1), RespRunCountedAlgebra, "set", "7.0.0",
       "Returns the size of the intersection of sets."},
      {"SINTERSTORE", -3, kStore | kCombines, kAllKeys, RespRunSetAlgebra, "set", "1.0.0",
       "Stores the intersection of sets."},
      {"SUNION", -2, kReadOnly, kAllKeys, RespRunSetAlgebra, "set", "1.0.0",
       "Returns the union of sets."},
      {"SUNIONSTORE", -3, kStore | kCombines, kAllKeys, RespRunSetAlgebra, "set", "1.0.0",
       "Stores the union of sets."},
      {"ZDIFF", -3, kReadOnly, KeyPlaces(0, 0, 0, 1), RespRunCountedAlgebra, "sorted-set", "6.2.0",
       "Returns the difference of sorted sets."},
      {"ZDIFFSTORE", -4, kStore | kCombines, KeyPlaces(1, 1, 1, 2), RespRunCountedAlgebra,
       "sorted-set", "6.2.0", "Stores the difference of sorted sets."},
      {"ZINTER", -3, kReadOnly, KeyPlaces(0, 0, 0, 1), RespRunCountedAlgebra, "sorted-set", "6.2.0",
       "Returns the intersection of sorted sets."},
      {"ZINTERCARD", -3, kReadOnly, KeyPlaces(0, 0, 0, 1), RespRunCountedAlgebra, "sorted-set",
       "7.0.0", "Returns the size of the intersection of sorted sets."},
      {"ZINTERSTORE", -4, kStore | kCombines, KeyPlaces(1, 1, 1, 2), RespRunCountedAlgebra,
       "sorted-set", "2.0.0", "Stores the intersection of sorted sets."},
      {"ZUNION", -3, kReadOnly, KeyPlaces(0, 0, 0, 1), RespRunCountedAlgebra, "sorted-set", "6.2.0",
       "Returns the union of sorted sets."},
      {"ZUNIONSTORE", -4, kStore | kCombines, KeyPlaces(1, 1, 1, 2), RespRunCountedAlgebra,
       "sorted-set", "2.0.0", "Stores the union of sorted sets."},
  });
  return kCommands;
}

}  // namespace eddy::server
