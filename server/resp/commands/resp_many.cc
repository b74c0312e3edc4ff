// Commands on several keys, as steps on one key each. Those that write run atomically where they
// can (server/resp/programs/resp_atomic.h).
#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "model/types/expiry.h"
#include "model/types/reply.h"
#include "node/bucket.h"
#include "server/resp/programs/resp_atomic.h"
#include "server/resp/programs/resp_steps.h"
#include "server/resp/resp_handlers.h"
#include "server/resp/resp_reply.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;
using Keys = std::vector<std::string>;

constexpr std::string_view kNoSuchKey = "ERR no such key";

Keys KeysOf(std::span<const std::string_view> words) { return {words.begin(), words.end()}; }

std::vector<wire::ClientRequest> OfEach(Way* way, const Keys& keys, std::string_view command) {
  std::vector<wire::ClientRequest> requests;
  for (const std::string& key : keys) requests.push_back(way->Command(key, {command}));
  return requests;
}

// --- Under another name

RespSteps Rename(Way way, std::string from, std::string to, bool if_absent) {
  std::vector<wire::ClientRequest> looks = OfEach(&way, {from, to}, "EDDY.DUMP");
  const auto found = co_await way.Ask(std::move(looks));
  if (way.Failed(found)) co_return;
  const WholeKey whole = WholeKeyIn(found[0]);
  if (whole.type == "none") {
    way.Error(kNoSuchKey);
    co_return;
  }
  if (if_absent && WholeKeyIn(found[1]).type != "none") {
    way.Integer(0);
    co_return;
  }
  if (from != to) {
    // First there, then no more here: whoever is interrupted has it twice, and not lost.
    wire::ClientRequest load = LoadWhole(way.database(), to, whole);
    const auto loaded = co_await way.Ask(std::move(load));
    if (way.Failed(loaded)) co_return;
    wire::ClientRequest remove = way.Command(from, {"DEL"});
    const auto deleted = co_await way.Ask(std::move(remove));
    if (way.FailedMidway(deleted)) co_return;
  }
  if_absent ? way.Integer(1) : way.Ok();
}

struct CopyOptions {
  uint32_t database = 0;
  bool replace = false;
};

RespSteps Copy(Way way, std::string from, std::string to, CopyOptions options) {
  std::vector<wire::ClientRequest> looks = OfEach(&way, {from}, "EDDY.DUMP");
  looks.push_back(Way::Command(options.database, to, {"EXISTS"}));
  const auto found = co_await way.Ask(std::move(looks));
  if (way.Failed(found)) co_return;
  const WholeKey whole = WholeKeyIn(found[0]);
  if (whole.type == "none" || (NumberIn(found[1]) != 0 && !options.replace)) {
    way.Integer(0);
    co_return;
  }
  wire::ClientRequest load = LoadWhole(options.database, to, whole);
  const auto loaded = co_await way.Ask(std::move(load));
  if (!way.Failed(loaded)) way.Integer(1);
}

struct SetAllOptions {
  std::optional<bool> must_exist;
  std::vector<std::string> expiry = {};  // as options of SET
};

RespSteps SetAllIf(Way way, Keys pairs, SetAllOptions options) {
  // A single key does not run as a program, so SET itself has to test the condition.
  const bool is_single = options.must_exist.has_value() && pairs.size() == 2;
  if (options.must_exist.has_value() && !is_single) {
    Keys keys;
    for (size_t i = 0; i < pairs.size(); i += 2) keys.push_back(pairs[i]);
    const auto found = co_await way.Ask(OfEach(&way, keys, "EXISTS"));
    if (way.Failed(found)) co_return;
    if (std::ranges::count(found, *options.must_exist ? 0 : 1, NumberIn) > 0) {
      way.Integer(0);
      co_return;
    }
  }
  std::vector<wire::ClientRequest> sets;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    std::vector<std::string_view> words = {"SET", pairs[i + 1]};
    for (const std::string& word : options.expiry) words.emplace_back(word);
    if (is_single) words.emplace_back(*options.must_exist ? "XX" : "NX");
    sets.push_back(way.Command(pairs[i], words));
  }
  const auto set = co_await way.Ask(std::move(sets));
  if (way.SomeFailed(set)) co_return;
  const auto first = types::ReplyReader(set[0].result).Next();
  way.Integer(first && first->kind == types::ReplyKind::kNull ? 0 : 1);
}

// --- From one to another

RespSteps MoveMember(Way way, std::string from, std::string to, std::string member) {
  std::vector<wire::ClientRequest> looks;
  looks.push_back(way.Command(from, {"SISMEMBER", member}));
  looks.push_back(way.Command(from, {"EXISTS"}));
  looks.push_back(way.Command(to, {"SCARD"}));
  const auto found = co_await way.Ask(std::move(looks));
  if (!found[1].error && NumberIn(found[1]) == 0) {
    way.Integer(0);
    co_return;
  }
  if (way.Failed(found)) co_return;
  if (NumberIn(found[0]) != 0 && from != to) {
    wire::ClientRequest add = way.Command(to, {"SADD", member});
    const auto added = co_await way.Ask(std::move(add));
    if (way.Failed(added)) co_return;
    wire::ClientRequest remove = way.Command(from, {"SREM", member});
    const auto removed = co_await way.Ask(std::move(remove));
    if (way.FailedMidway(removed)) co_return;
  }
  way.Integer(NumberIn(found[0]));
}

// --- Sets and sorted sets together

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
  constexpr int64_t kLookUpCost = 8;  // in members that are read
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

RespSteps MeasureAndCombine(Way way, Keys keys, Combination how) {
  std::vector<SetOperand> operands;
  for (size_t i = 0; i < keys.size(); ++i) {
    operands.push_back({.key = keys[i], .weight = how.weights.empty() ? 1 : how.weights[i]});
  }
  // A key of the wrong type keeps the size 0, so it is read, which reports the error.
  const size_t measured = how.algebra == Algebra::kUnion || keys.size() == 1 ? 0 : keys.size();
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
  CombineSets(std::move(way), std::move(operands), std::move(how));
}

void RunCombination(const RespCall& call, Keys keys, Combination how) {
  if (how.store_at) return RunAtomically(call, MeasureAndCombine, std::move(keys), std::move(how));
  RunAtomicallyByLog(call, MeasureAndCombine, std::move(keys), std::move(how));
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

// numkeys key ... from `at` on; answers the error, and returns nothing.
std::optional<std::span<const std::string_view>> CountedKeys(const RespCall& call, size_t at) {
  const auto count = types::ParseInteger(call.arguments[at]);
  const bool is_card = call.command.name == "SINTERCARD";
  if (is_card && count.value_or(0) < 1) {
    call.Error("ERR numkeys should be greater than 0");
    return std::nullopt;
  }
  if (!count || *count < 1) {
    call.Error(count ? "ERR at least 1 input key is needed for '" + call.command.LowerName() +
                           "' command"
                     : std::string(types::kNotAnInteger));
    return std::nullopt;
  }
  const auto rest = call.arguments.subspan(at + 1);
  if (std::cmp_greater(*count, rest.size())) {
    call.Error(is_card ? "ERR Number of keys can't be greater than number of args"
                       : types::kSyntaxError);
    return std::nullopt;
  }
  return rest.first(static_cast<size_t>(*count));
}

// --- Bits

enum class BitOperation { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };

// Combines the sources of BITOP one at a time. Shorter ones continue with zeros.
class BitCombiner {
 public:
  explicit BitCombiner(BitOperation operation) : operation_(operation) {}

  void Add(std::string next) {
    using enum BitOperation;
    if (std::exchange(is_first_, false) && operation_ != kNot && operation_ != kOne) {
      (operation_ == kDiff1 || operation_ == kAndOr ? mask_ : bits_) = std::move(next);
      return;
    }
    const size_t size = std::max({bits_.size(), mask_.size(), next.size()});
    for (std::string* each : {&bits_, &mask_, &next}) each->resize(size);
    for (size_t i = 0; i < size; ++i) {
      if (operation_ == kOne) mask_[i] = static_cast<char>(mask_[i] | (bits_[i] & next[i]));
      bits_[i] = static_cast<char>(Combine(bits_[i], next[i], mask_[i]));
    }
  }
  const std::string& bits() const { return bits_; }

 private:
  int Combine(char before, char next, char mask) const {
    switch (operation_) {
      case BitOperation::kAnd:
        return before & next;
      case BitOperation::kOr:
        return before | next;
      case BitOperation::kXor:
        return before ^ next;
      case BitOperation::kNot:
        return ~next;
      case BitOperation::kDiff:
        return before & ~next;
      case BitOperation::kAndOr:
        return (before | next) & mask;
      case BitOperation::kDiff1:
      case BitOperation::kOne:
        return (before | next) & ~mask;
    }
    return 0;
  }

  BitOperation operation_;
  bool is_first_ = true;
  std::string bits_;
  std::string mask_;  // DIFF1 and ANDOR: the first source; ONE: the bits of several sources
};

RespSteps StoreBits(Way way, BitOperation operation, std::string to, Keys from) {
  BitCombiner combiner(operation);
  for (RespReads reads = way.ReadWhole(from); !reads.done();) {
    const wire::ClientReply found = co_await reads.Next();
    if (way.Failed(found)) co_return;
    WholeKey key = WholeKeyIn(found);
    if (key.type != "string" && key.type != "none") {
      way.Error(types::kWrongType);
      co_return;
    }
    key.elements.resize(1);
    combiner.Add(std::move(key.elements[0]));
  }
  const std::string& bits = combiner.bits();
  WholeKey whole{.type = "string"};
  if (!bits.empty()) whole.elements.push_back(bits);
  wire::ClientRequest load = LoadWhole(way.database(), to, whole);
  const auto loaded = co_await way.Ask(std::move(load));
  if (!way.Failed(loaded)) way.Integer(static_cast<int64_t>(bits.size()));
}

// --- From the first that has something

// Members with their scores are arrays of two here, in RESP2 as well.
void WritePopped(std::string_view reply, RespWriter* writer) {
  types::ReplyReader reader(reply);
  const auto list = reader.Next();
  if (list->kind != types::ReplyKind::kPairs) return RespWriteReply(reply, writer);
  writer->Array(static_cast<size_t>(list->number));
  for (int64_t i = 0; i < list->number; ++i) {
    writer->Array(2);
    writer->Bulk(reader.Next()->text);
    writer->Double(types::FormatScore(reader.Next()->real));
  }
}

RespSteps PopFromFirst(Way way, Keys keys, std::string command, std::string count) {
  for (const std::string& key : keys) {
    wire::ClientRequest pop = way.Command(key, {command, count});
    const auto popped = co_await way.Ask(std::move(pop));
    if (way.Failed(popped)) co_return;
    types::ReplyReader reader(popped[0].result);
    const auto list = reader.Next();
    if (!list || list->kind == types::ReplyKind::kNoArray || list->number == 0) continue;
    way.Finish([&](RespWriter* writer) {
      writer->Array(2);
      writer->Bulk(key);
      WritePopped(popped[0].result, writer);
    });
    co_return;
  }
  way.Finish([](RespWriter* writer) { writer->NoArray(); });
}

void RespRunRename(const RespCall& call) {
  RunAtomically(call, Rename, std::string(call.arguments[1]), std::string(call.arguments[2]),
                call.command.name == "RENAMENX");
}

void RespRunCopy(const RespCall& call) {
  CopyOptions options{.database = call.client.database};
  for (size_t at = 3; at < call.arguments.size(); ++at) {
    if (WordIs(call.arguments[at], "REPLACE")) {
      options.replace = true;
    } else if (WordIs(call.arguments[at], "DB") && at + 1 < call.arguments.size()) {
      const auto database = types::ParseInteger(call.arguments[++at]);
      if (!database) return call.Error(types::kNotAnInteger);
      if (*database < 0 || std::cmp_greater_equal(*database, node::BucketTable::kRedisDatabases)) {
        return call.Error("ERR DB index is out of range");
      }
      options.database = RespDatabaseAt(call.client.port, *database);
    } else {
      return call.SyntaxError();
    }
  }
  if (call.arguments[1] == call.arguments[2] && options.database == call.client.database) {
    return call.Error("ERR source and destination objects are the same");
  }
  auto steps =
      StepsOf(call, Copy, std::string(call.arguments[1]), std::string(call.arguments[2]), options);
  // A program stays in one database.
  if (options.database != call.client.database) return call.pipeline.RunAlone(std::move(steps));
  RespRunAtomically(call, std::move(steps));
}

void RespRunMSetNx(const RespCall& call) {
  const auto pairs = call.arguments.subspan(1);
  if (pairs.size() % 2 != 0) return call.WrongArity();
  RunAtomically(call, SetAllIf, KeysOf(pairs), SetAllOptions{.must_exist = false});
}

// numkeys key value ... [NX | XX] [EX seconds | PX ms | EXAT seconds | PXAT ms | KEEPTTL]
void RespRunMSetEx(const RespCall& call) {
  const int64_t count = types::ParseInteger(call.arguments[1]).value_or(0);
  if (count < 1) return call.Error("ERR invalid numkeys value");
  const auto words = call.arguments.subspan(2);
  if (std::cmp_greater(count, words.size() / 2))
    return call.Error("ERR wrong number of key-value pairs");
  const auto pairs = words.first(2 * static_cast<size_t>(count));
  SetAllOptions options;
  for (size_t at = pairs.size(); at < words.size(); ++at) {
    const auto unit = types::ExpiryUnitOf(words[at]);
    if ((WordIs(words[at], "NX") || WordIs(words[at], "XX")) && !options.must_exist.has_value()) {
      options.must_exist = WordIs(words[at], "XX");
    } else if (WordIs(words[at], "KEEPTTL") && options.expiry.empty()) {
      options.expiry.emplace_back(words[at]);
    } else if (unit && options.expiry.empty() && at + 1 < words.size()) {
      options.expiry = KeysOf(words.subspan(at, 2));
      const auto when = types::ReadExpiry(call.command.name, words[++at], *unit,
                                          types::ExpirySign::kPositive, call.front.now().wall);
      if (!when) return call.Error(when.error());
    } else {
      return call.SyntaxError();
    }
  }
  RunAtomically(call, SetAllIf, KeysOf(pairs), std::move(options));
}

void RespRunSMove(const RespCall& call) {
  RunAtomically(call, MoveMember, std::string(call.arguments[1]), std::string(call.arguments[2]),
                std::string(call.arguments[3]));
}

// SINTER, SINTERSTORE and their kin.
void RespRunSetAlgebra(const RespCall& call) {
  Combination how{.algebra = AlgebraOf(call.command.name)};
  const bool stores = call.command.name.ends_with("STORE");
  if (stores) how.store_at = call.arguments[1];
  RunCombination(call, KeysOf(call.arguments.subspan(stores ? 2 : 1)), std::move(how));
}

// ZUNION, ZUNIONSTORE, SINTERCARD and their kin, which say how many keys they have.
void RespRunCountedAlgebra(const RespCall& call) {
  Combination how{.algebra = AlgebraOf(call.command.name),
                  .scored = call.command.name.starts_with('Z')};
  how.counts = call.command.name.ends_with("CARD");
  const bool stores = call.command.name.ends_with("STORE");
  if (stores) how.store_at = call.arguments[1];
  const size_t at = stores ? 2 : 1;
  const auto keys = CountedKeys(call, at);
  if (!keys) return;
  const auto options = call.arguments.subspan(at + 1 + keys->size());
  if (ReadCombination(call, options, keys->size(), &how)) {
    RunCombination(call, KeysOf(*keys), std::move(how));
  }
}

void RespRunBitOp(const RespCall& call) {
  static constexpr auto kOperations =
      std::to_array<std::pair<std::string_view, BitOperation>>({{"AND", BitOperation::kAnd},
                                                                {"OR", BitOperation::kOr},
                                                                {"XOR", BitOperation::kXor},
                                                                {"NOT", BitOperation::kNot},
                                                                {"DIFF", BitOperation::kDiff},
                                                                {"DIFF1", BitOperation::kDiff1},
                                                                {"ANDOR", BitOperation::kAndOr},
                                                                {"ONE", BitOperation::kOne}});
  const auto operation = std::ranges::find_if(
      kOperations, [&](const auto& each) { return WordIs(call.arguments[1], each.first); });
  if (operation == kOperations.end()) return call.SyntaxError();
  const auto from = call.arguments.subspan(3);
  if (operation->second == BitOperation::kNot && from.size() != 1) {
    return call.Error("ERR BITOP NOT must be called with a single source key.");
  }
  if (from.size() == 1 && (operation->first.starts_with("DIFF") || operation->first == "ANDOR")) {
    return call.Error("ERR BITOP " + std::string(operation->first) +
                      " must be called with at least two source keys.");
  }
  RunAtomically(call, StoreBits, operation->second, std::string(call.arguments[2]), KeysOf(from));
}

// LMPOP and ZMPOP: numkeys key ... LEFT | RIGHT | MIN | MAX [COUNT n]
void RespRunMPop(const RespCall& call) {
  if (types::ParseInteger(call.arguments[1]).value_or(0) < 1) {
    return call.Error("ERR numkeys should be greater than 0");
  }
  const auto keys = CountedKeys(call, 1);
  if (!keys) return;
  const auto rest = call.arguments.subspan(2 + keys->size());
  const bool of_lists = call.command.name == "LMPOP";
  if (rest.empty() || (rest.size() != 1 && rest.size() != 3)) return call.SyntaxError();
  const bool first = WordIs(rest[0], of_lists ? "LEFT" : "MIN");
  if (!first && !WordIs(rest[0], of_lists ? "RIGHT" : "MAX")) return call.SyntaxError();
  int64_t count = 1;
  if (rest.size() == 3) {
    const auto given = types::ParseInteger(rest[2]);
    if (!WordIs(rest[1], "COUNT")) return call.SyntaxError();
    if (!given || *given < 1) return call.Error("ERR count should be greater than 0");
    count = *given;
  }
  const std::string command =
      of_lists ? (first ? "LPOP" : "RPOP") : (first ? "ZPOPMIN" : "ZPOPMAX");
  RunAtomicallyByLog(call, PopFromFirst, KeysOf(*keys), command, std::to_string(count));
}

}  // namespace

std::span<const RespCommand> RespMultiKeyCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"BITOP", -4, kStore | kCombines, KeyPlaces(2, -1, 1, 0), RespRunBitOp, "bitmap", "2.6.0",
       "Stores the result of a bitwise operation on strings."},
      {"COPY", -3, kStore | kHandsOn, kTwoKeys, RespRunCopy, "generic", "6.2.0", "Copies a key."},
      {"LMPOP", -4, kWrite | kShows, KeyPlaces(0, 0, 0, 1), RespRunMPop, "list", "7.0.0",
       "Pops elements from the first non-empty list."},
      {"MSETEX", -4, kStore, KeyPlaces(0, 0, 2, 1), RespRunMSetEx, "string", "8.4.0",
       "Sets several keys and their expiry."},
      {"MSETNX", -3, kStore, KeyPlaces(1, -1, 2, 0), RespRunMSetNx, "string", "1.0.1",
       "Sets several keys if none of them exists."},
      {"RENAME", 3, kWrite | kHandsOn | kShows, kTwoKeys, RespRunRename, "generic", "1.0.0",
       "Renames a key."},
      {"RENAMENX", 3, kWrite | kFast | kHandsOn | kShows, kTwoKeys, RespRunRename, "generic",
       "1.0.0", "Renames a key if the new name is unused."},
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
      {"SMOVE", 4, kWrite | kFast | kHandsOn | kShows, kTwoKeys, RespRunSMove, "set", "1.0.0",
       "Moves a member from one set to another."},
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
      {"ZMPOP", -4, kWrite | kShows, KeyPlaces(0, 0, 0, 1), RespRunMPop, "sorted-set", "7.0.0",
       "Pops members from the first non-empty sorted set."},
      {"ZUNION", -3, kReadOnly, KeyPlaces(0, 0, 0, 1), RespRunCountedAlgebra, "sorted-set", "6.2.0",
       "Returns the union of sorted sets."},
      {"ZUNIONSTORE", -4, kStore | kCombines, KeyPlaces(1, 1, 1, 2), RespRunCountedAlgebra,
       "sorted-set", "2.0.0", "Stores the union of sorted sets."},
  });
  return kCommands;
}

}  // namespace eddy::server
