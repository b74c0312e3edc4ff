// Commands on sorted sets.
#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <string>
#include <utility>

#include "model/types/run.h"
#include "model/types/structures/scores.h"

namespace eddy::types {

namespace {

using Element = Elements::Element;
using Listed = std::vector<const Element*>;

constexpr std::string_view kNaN = "ERR resulting score is not a number (NaN)";
constexpr std::string_view kNoScoreRange = "ERR min or max is not a float";
constexpr std::string_view kNoMemberRange = "ERR min or max not valid string range item";
// --- Adding

struct AddOptions {
  bool if_absent = false;
  bool if_present = false;
  bool if_greater = false;
  bool if_less = false;
  bool counts_changed = false;
  bool increments = false;

  bool Take(std::string_view word) {
    if (WordIs(word, "NX")) return if_absent = true;
    if (WordIs(word, "XX")) return if_present = true;
    if (WordIs(word, "GT")) return if_greater = true;
    if (WordIs(word, "LT")) return if_less = true;
    if (WordIs(word, "CH")) return counts_changed = true;
    if (WordIs(word, "INCR")) return increments = true;
    return false;
  }
  std::string_view Contradiction() const {
    if (if_absent && if_present) {
      return "ERR XX and NX options at the same time are not compatible";
    }
    if ((if_greater && if_less) || (if_absent && (if_greater || if_less))) {
      return "ERR GT, LT, and/or NX options at the same time are not compatible";
    }
    return {};
  }
  bool Allow(const Element* element, double score) const {
    if (element == nullptr) return !if_present;
    if (if_absent) return false;
    return (!if_greater || score > element->score) && (!if_less || score < element->score);
  }
};

// The new score, where it was changed.
std::optional<double> IncrementScore(const Call& call, const AddOptions& options,
                                     std::string_view member, double by) {
  const Element* const element = call.key.Find(member);
  const double sum = (element == nullptr ? 0 : element->score) + by;
  if (std::isnan(sum)) {
    call.reply.Error(kNaN);
    return std::nullopt;
  }
  if (!options.Allow(element, sum)) {
    call.reply.Null();
    return std::nullopt;
  }
  call.key.Add(Type::kSortedSet, member, {.fraction = by});
  return call.key.Find(member)->score;
}

void RunZAdd(const Call& call) {
  AddOptions options;
  size_t at = 1;
  while (at < call.words.size() && options.Take(call.words[at])) ++at;
  const auto pairs = call.words.subspan(at);
  if (pairs.empty() || pairs.size() % 2 != 0) return call.SyntaxError();
  if (const auto error = options.Contradiction(); !error.empty()) return call.reply.Error(error);
  if (options.increments && pairs.size() > 2) {
    return call.reply.Error("ERR INCR option supports a single increment-element pair");
  }
  std::vector<double> scores;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const auto score = ParseScore(pairs[i]);
    if (!score) return call.reply.Error(kNotAFloat);
    scores.push_back(*score);
  }
  if (!call.Is(Type::kSortedSet)) return;
  if (options.increments) {
    if (const auto sum = IncrementScore(call, options, pairs[1], scores[0])) {
      call.reply.Double(*sum);
    }
    return;
  }
  int64_t added = 0;
  int64_t changed = 0;
  for (size_t i = 0; i < scores.size(); ++i) {
    const std::string_view member = pairs[2 * i + 1];
    const Element* const element = call.key.Find(member);
    if (!options.Allow(element, scores[i])) continue;
    if (element != nullptr && element->score == scores[i]) {
      call.key.Renew(element);
      continue;
    }
    ++(element == nullptr ? added : changed);
    call.key.Set(Type::kSortedSet, member, EncodeScore(scores[i]));
  }
  call.reply.Integer(options.counts_changed ? added + changed : added);
}

void RunZIncrBy(const Call& call) {
  const auto by = ParseScore(call.words[1]);
  if (!by) return call.reply.Error(kNotAFloat);
  if (!call.Is(Type::kSortedSet)) return;
  if (const auto sum = IncrementScore(call, {}, call.words[2], *by)) call.reply.Double(*sum);
}

// --- Looking at one

void RunZCard(const Call& call) {
  if (call.Is(Type::kSortedSet)) call.reply.Integer(static_cast<int64_t>(call.key.size()));
}

void RunZScore(const Call& call) {
  if (!call.Is(Type::kSortedSet)) return;
  const Element* const element = call.key.Find(call.words[1]);
  return element == nullptr ? call.reply.Null() : call.reply.Double(element->score);
}

void RunZMScore(const Call& call) {
  if (!call.Is(Type::kSortedSet)) return;
  call.reply.Array(call.arguments().size());
  for (const std::string_view member : call.arguments()) {
    const Element* const element = call.key.Find(member);
    element == nullptr ? call.reply.Null() : call.reply.Double(element->score);
  }
}

void ShowRank(const Call& call, bool reversed) {
  const bool with_score = call.words.size() == 3 && WordIs(call.words[2], "WITHSCORE");
  if (call.words.size() > 2 && !with_score) return call.SyntaxError();
  if (!call.Is(Type::kSortedSet)) return;
  const Element* const element = call.key.Find(call.words[1]);
  if (element == nullptr) return with_score ? call.reply.NoArray() : call.reply.Null();
  const Ranking ranking(&call.key, call.ordered);
  const int64_t place = ranking.RankOf(*element);
  if (with_score) call.reply.Array(2);
  call.reply.Integer(reversed ? ranking.size() - 1 - place : place);
  if (with_score) call.reply.Double(element->score);
}

void RunZRank(const Call& call) { ShowRank(call, false); }
void RunZRevRank(const Call& call) { ShowRank(call, true); }

// --- Ranges

enum class By { kRank, kScore, kMember };

struct RangeQuery {
  By by = By::kRank;
  bool reversed = false;
  std::string_view low;
  std::string_view high;
  int64_t offset = 0;
  int64_t limit = -1;
  bool for_store = false;  // shows what another key is to have
};

// Of these ranks, seen from one end: so many behind the first `offset`.
Range Limit(const Range& ranks, bool reversed, int64_t offset, int64_t limit) {
  if (offset < 0 || offset >= ranks.size()) return {};
  const int64_t count = std::min(ranks.size() - offset, limit < 0 ? ranks.size() : limit);
  const int64_t first = reversed ? ranks.last - offset - count + 1 : ranks.first + offset;
  return {first, first + count - 1};
}

// The ranks that the query names; nullopt: the error was answered.
std::optional<Range> Select(const Call& call, const Ranking& ranking, const RangeQuery& query) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  Range ranks;
  if (query.by == By::kScore) {
    const auto low = ReadScoreBound(query.low);
    const auto high = ReadScoreBound(query.high);
    if (!low || !high) return fail(kNoScoreRange);
    ranks = ranking.Between(*low, *high);
  } else if (query.by == By::kMember) {
    const auto low = ReadMemberBound(query.low);
    const auto high = ReadMemberBound(query.high);
    if (!low || !high) return fail(kNoMemberRange);
    ranks = ranking.Between(*low, *high);
  } else {
    const auto start = ParseInteger(query.low);
    const auto stop = ParseInteger(query.high);
    if (!start || !stop) return fail(kNotAnInteger);
    const Range places = RangeOf(*start, *stop, static_cast<size_t>(ranking.size()));
    ranks = Limit({0, ranking.size() - 1}, query.reversed, places.first, places.size());
  }
  if (!call.Is(Type::kSortedSet)) return std::nullopt;
  return Limit(ranks, query.reversed, query.offset, query.limit);
}

void ShowMember(const Call& call, const Ranked& member, bool with_score) {
  call.reply.Bulk(member.name);
  if (with_score) call.reply.Double(member.score);
}

void ShowRanks(const Call& call, const Ranking& ranking, const Range& ranks, bool reversed,
               bool with_scores) {
  const auto size = static_cast<size_t>(ranks.size());
  with_scores ? call.reply.Pairs(size) : call.reply.Array(size);
  for (int64_t i = 0; i < ranks.size(); ++i) {
    ShowMember(call, ranking.At(reversed ? ranks.last - i : ranks.first + i), with_scores);
  }
}

// [LIMIT offset count] [WITHSCORES], and for ZRANGE also [BYSCORE | BYLEX] [REV], from `at` on.
void ShowRange(const Call& call, RangeQuery query, bool is_zrange) {
  bool with_scores = false;
  bool limited = false;
  for (size_t at = 3; at < call.words.size(); ++at) {
    const std::string_view word = call.words[at];
    if (WordIs(word, "WITHSCORES") && !query.for_store) {
      with_scores = true;
    } else if (WordIs(word, "LIMIT") && at + 2 < call.words.size()) {
      const auto offset = call.Integer(call.words[at + 1]);
      if (!offset) return;
      const auto limit = call.Integer(call.words[at + 2]);
      if (!limit) return;
      query.offset = *offset;
      query.limit = *limit;
      limited = true;
      at += 2;
    } else if (is_zrange && WordIs(word, "BYSCORE")) {
      query.by = By::kScore;
    } else if (is_zrange && WordIs(word, "BYLEX")) {
      query.by = By::kMember;
    } else if (is_zrange && WordIs(word, "REV")) {
      query.reversed = true;
    } else {
      return call.SyntaxError();
    }
  }
  if (limited && query.by == By::kRank) {
    return call.reply.Error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (with_scores && query.by == By::kMember) {
    return call.reply.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  // Of a reversed range the greater end comes first.
  const bool swapped = query.reversed && query.by != By::kRank;
  query.low = call.words[swapped ? 2 : 1];
  query.high = call.words[swapped ? 1 : 2];
  const Ranking ranking(&call.key, call.ordered);
  if (const auto ranks = Select(call, ranking, query)) {
    ShowRanks(call, ranking, *ranks, query.reversed, with_scores || query.for_store);
  }
}

void RunZRange(const Call& call) { ShowRange(call, {}, true); }
void RunZRangeStore(const Call& call) { ShowRange(call, {.for_store = true}, true); }
void RunZRevRange(const Call& call) { ShowRange(call, {.reversed = true}, false); }
void RunZRangeByScore(const Call& call) { ShowRange(call, {.by = By::kScore}, false); }
void RunZRevRangeByScore(const Call& call) {
  ShowRange(call, {.by = By::kScore, .reversed = true}, false);
}
void RunZRangeByLex(const Call& call) { ShowRange(call, {.by = By::kMember}, false); }
void RunZRevRangeByLex(const Call& call) {
  ShowRange(call, {.by = By::kMember, .reversed = true}, false);
}

RangeQuery Between(const Call& call, By by) {
  return {.by = by, .low = call.words[1], .high = call.words[2]};
}

void Count(const Call& call, By by) {
  const Ranking ranking(&call.key, call.ordered);
  if (const auto ranks = Select(call, ranking, Between(call, by)))
    call.reply.Integer(ranks->size());
}
void RunZCount(const Call& call) { Count(call, By::kScore); }
void RunZLexCount(const Call& call) { Count(call, By::kMember); }

// --- Removing

void RunZRem(const Call& call) {
  if (!call.Is(Type::kSortedSet)) return;
  int64_t removed = 0;
  for (const std::string_view member : call.arguments()) {
    const Element* const element = call.key.Find(member);
    if (element == nullptr) continue;
    call.key.Remove(element);
    ++removed;
  }
  call.reply.Integer(removed);
}

void RemoveRange(const Call& call, By by) {
  Ranking ranking(&call.key, call.ordered);
  const auto ranks = Select(call, ranking, Between(call, by));
  if (!ranks) return;
  ranking.Remove(*ranks);
  call.reply.Integer(ranks->size());
}
void RunZRemRangeByLex(const Call& call) { RemoveRange(call, By::kMember); }
void RunZRemRangeByRank(const Call& call) { RemoveRange(call, By::kRank); }
void RunZRemRangeByScore(const Call& call) { RemoveRange(call, By::kScore); }

void PopByScore(const Call& call, bool greatest) {
  if (call.words.size() > 2) return call.SyntaxError();
  const bool many = call.words.size() == 2;
  const auto count = many ? ParseInteger(call.words[1]) : 1;
  if (!count || *count < 0) {
    return call.reply.Error("ERR value is out of range, must be positive");
  }
  if (!call.Is(Type::kSortedSet)) return;
  Ranking ranking(&call.key, call.ordered);
  const Range ranks = Limit({0, ranking.size() - 1}, greatest, 0, *count);
  if (many) {
    ShowRanks(call, ranking, ranks, greatest, true);
  } else {
    call.reply.Array(2 * static_cast<size_t>(ranks.size()));
    if (ranks.size() > 0) ShowMember(call, ranking.At(ranks.first), true);
  }
  ranking.Remove(ranks);
}
void RunZPopMax(const Call& call) { PopByScore(call, true); }
void RunZPopMin(const Call& call) { PopByScore(call, false); }

void RunZRandMember(const Call& call) {
  const bool with_scores = call.words.size() == 3 && WordIs(call.words[2], "WITHSCORES");
  if (call.words.size() > 2 && !with_scores) return call.SyntaxError();
  const bool many = call.words.size() > 1;
  const auto count = many ? call.Integer(call.words[1]) : 1;
  if (!count || !call.Is(Type::kSortedSet)) return;
  if (*count < -kDrawnMax) return call.reply.Error("ERR value is out of range");
  const auto drawn = Draw(call.key, *count, &call.random);
  if (!many) return drawn.empty() ? call.reply.Null() : call.reply.Bulk(drawn.front()->name);
  with_scores ? call.reply.Pairs(drawn.size()) : call.reply.Array(drawn.size());
  for (const Element* one : drawn) ShowMember(call, {one->score, one->name}, with_scores);
}

void RunZScan(const Call& call) {
  const auto page = BeginScanReply(call, Type::kSortedSet);
  if (!page) return;
  call.reply.Array(page->found.size() * (page->no_values ? 1 : 2));
  for (const Element* element : page->found) {
    call.reply.Bulk(element->name);
    if (!page->no_values) call.reply.Bulk(FormatScore(element->score));
  }
}

}  // namespace

std::span<const Command> SortedSetCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"ZADD", -4, kStore | kFast | kAdds | kSharesView, kOneKey, Scope::kMembers, kAddsElements,
       Event('z', "zadd", kAlways), RunZAdd, "sorted-set", "1.2.0",
       "Adds members, or changes their scores."},
      {"ZCARD", 2, kRead | kSharesView, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunZCard,
       "sorted-set", "1.2.0", "Returns the number of members."},
      {"ZCOUNT", 4, kRead, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent, RunZCount, "sorted-set",
       "2.0.0", "Counts the members in a range of scores."},
      {"ZINCRBY", 4, kStore | kFast | kAdds | kShows | kSharesView, kOneKey, Scope::kSecond,
       kAddsElements, Event('z', "zincr", kAlways), RunZIncrBy, "sorted-set", "1.2.0",
       "Increments the score of a member."},
      {"ZLEXCOUNT", 4, kRead, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent, RunZLexCount,
       "sorted-set", "2.8.9", "Counts the members in a lexicographical range."},
      {"ZMSCORE", -3, kRead | kSharesView, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent,
       RunZMScore, "sorted-set", "6.2.0", "Returns the scores of several members."},
      {"ZPOPMAX", -2, kWrite | kFast | kShows, kOneKey, Scope::kRanks, kNoGrowth,
       Event('z', "zpopmax", kUnlessEmpty), RunZPopMax, "sorted-set", "5.0.0",
       "Pops the members with the highest scores."},
      {"ZPOPMIN", -2, kWrite | kFast | kShows, kOneKey, Scope::kRanks, kNoGrowth,
       Event('z', "zpopmin", kUnlessEmpty), RunZPopMin, "sorted-set", "5.0.0",
       "Pops the members with the lowest scores."},
      {"ZRANDMEMBER", -2, kReadOnly, kOneKey, Scope::kDraw, kNoGrowth, kNoEvent, RunZRandMember,
       "sorted-set", "6.2.0", "Returns random members."},
      {"ZRANGE", -4, kReadOnly, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent, RunZRange,
       "sorted-set", "1.2.0", "Returns a range of members by rank, score or name."},
      {"ZRANGEBYLEX", -4, kReadOnly, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent, RunZRangeByLex,
       "sorted-set", "2.8.9", "Returns the members in a lexicographical range."},
      {"ZRANGEBYSCORE", -4, kReadOnly, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent,
       RunZRangeByScore, "sorted-set", "1.0.5", "Returns the members in a range of scores."},
      Step("ZRANGESTORE", 3, kReadOnly, Scope::kRanks, kNoGrowth, kNoEvent, RunZRangeStore),
      {"ZRANK", -3, kRead, kOneKey, Scope::kRankOfFirst, kNoGrowth, kNoEvent, RunZRank,
       "sorted-set", "2.0.0", "Returns the rank of a member, lowest score first."},
      {"ZREM", -3, kWrite | kFast | kSharesView, kOneKey, Scope::kArguments, kNoGrowth,
       Event('z', "zrem", kUnlessZero), RunZRem, "sorted-set", "1.2.0", "Removes members."},
      {"ZREMRANGEBYLEX", 4, kWrite, kOneKey, Scope::kRanks, kNoGrowth,
       Event('z', "zremrangebylex", kUnlessZero), RunZRemRangeByLex, "sorted-set", "2.8.9",
       "Removes members by name."},
      {"ZREMRANGEBYRANK", 4, kWrite, kOneKey, Scope::kRanks, kNoGrowth,
       Event('z', "zremrangebyrank", kUnlessZero), RunZRemRangeByRank, "sorted-set", "2.0.0",
       "Removes members by rank."},
      {"ZREMRANGEBYSCORE", 4, kWrite, kOneKey, Scope::kRanks, kNoGrowth,
       Event('z', "zremrangebyscore", kUnlessZero), RunZRemRangeByScore, "sorted-set", "1.2.0",
       "Removes members by score."},
      {"ZREVRANGE", -4, kReadOnly, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent, RunZRevRange,
       "sorted-set", "1.2.0", "Returns a range of members by rank, highest score first."},
      {"ZREVRANGEBYLEX", -4, kReadOnly, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent,
       RunZRevRangeByLex, "sorted-set", "2.8.9",
       "Returns the members in a lexicographical range, in reverse order."},
      {"ZREVRANGEBYSCORE", -4, kReadOnly, kOneKey, Scope::kRanks, kNoGrowth, kNoEvent,
       RunZRevRangeByScore, "sorted-set", "2.2.0",
       "Returns the members in a range of scores, highest first."},
      {"ZREVRANK", -3, kRead, kOneKey, Scope::kRankOfFirst, kNoGrowth, kNoEvent, RunZRevRank,
       "sorted-set", "2.0.0", "Returns the rank of a member, highest score first."},
      {"ZSCAN", -3, kReadOnly, kOneKey, Scope::kScan, kNoGrowth, kNoEvent, RunZScan, "sorted-set",
       "2.8.0", "Iterates over members and scores."},
      {"ZSCORE", 3, kRead | kSharesView, kOneKey, Scope::kFirst, kNoGrowth, kNoEvent, RunZScore,
       "sorted-set", "1.2.0", "Returns the score of a member."},
  });
  return kCommands;
}

}  // namespace eddy::types
