// Commands on strings, numbers among them.
#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/limits.h"
#include "model/types/expiry.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

constexpr std::string_view kOverflow = "ERR increment or decrement would overflow";
constexpr std::string_view kTooLong =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";

bool IsThere(const Call& call) { return call.key.type() != Type::kNone; }

void ShowString(const Call& call) {
  if (!IsThere(call)) return call.reply.Null();
  call.reply.Bulk(call.key.text());
}

// IFEQ and its kin: what the present value must be, or must not be, itself or by its digest.
struct ValueTest {
  bool by_digest = false;
  bool must_equal = true;
  std::string_view expected = {};

  bool IsAs(const ValueTest& other) const {
    return by_digest == other.by_digest && must_equal == other.must_equal;
  }
};

std::optional<ValueTest> ValueTestOf(std::string_view word) {
  if (WordIs(word, "IFEQ")) return ValueTest{};
  if (WordIs(word, "IFNE")) return ValueTest{.must_equal = false};
  if (WordIs(word, "IFDEQ")) return ValueTest{.by_digest = true};
  if (WordIs(word, "IFDNE")) return ValueTest{.by_digest = true, .must_equal = false};
  return std::nullopt;
}

constexpr size_t kDigestDigits = 16;

std::string DigestOf(std::string_view text) { return fmt::format("{:016x}", Hash64(text)); }

// Whether the key is as it must be; nullopt: the test makes no sense with it, as was answered.
std::optional<bool> Passes(const Call& call, const ValueTest& test) {
  if (!IsThere(call)) return !test.must_equal;
  if (!call.Is(Type::kString)) return std::nullopt;
  const std::string_view value = call.key.text();
  if (!test.by_digest) return (value == test.expected) == test.must_equal;
  if (test.expected.size() != kDigestDigits) {
    call.reply.Error("ERR must be exactly 16 hexadecimal characters");
    return std::nullopt;
  }
  return (DigestOf(value) == LowerCase(test.expected)) == test.must_equal;
}

// What may follow the value of SET and the key of GETEX.
struct StringOptions {
  bool if_absent = false;
  bool if_present = false;
  std::optional<ValueTest> test;
  bool get = false;
  bool keep_ttl = false;
  bool persist = false;
  std::optional<ExpiryUnit> unit;
  std::string_view number;  // of that unit

  // Several conditions, or several kinds of expiry; a word that comes again does not.
  bool Contradict() const {
    return if_absent + if_present + test.has_value() > 1 ||
           keep_ttl + persist + unit.has_value() > 1;
  }
};

// False where one is unknown or lacks its number.
bool ReadStringOptions(std::span<const std::string_view> words, bool is_set,
                       StringOptions* options) {
  for (size_t at = 0; at < words.size(); ++at) {
    if (is_set && WordIs(words[at], "NX")) {
      options->if_absent = true;
    } else if (is_set && WordIs(words[at], "XX")) {
      options->if_present = true;
    } else if (is_set && WordIs(words[at], "GET")) {
      options->get = true;
    } else if (is_set && WordIs(words[at], "KEEPTTL")) {
      options->keep_ttl = true;
    } else if (!is_set && WordIs(words[at], "PERSIST")) {
      options->persist = true;
    } else if (auto test = is_set ? ValueTestOf(words[at]) : std::nullopt) {
      if (!options->test.value_or(*test).IsAs(*test) || ++at == words.size()) return false;
      test->expected = words[at];
      options->test = test;
    } else if (const auto unit = ExpiryUnitOf(words[at])) {
      if (options->unit.value_or(*unit) != *unit || ++at == words.size()) return false;
      options->unit = unit;
      options->number = words[at];
    } else {
      return false;
    }
  }
  return !options->Contradict();
}

// What is to be written; nullopt where no expiry was given. Answers the error.
std::expected<std::optional<WallTime>, bool> ExpiryOf(const Call& call,
                                                      const StringOptions& options) {
  if (!options.unit) return std::nullopt;
  const auto when =
      ReadExpiry(call.name(), options.number, *options.unit, ExpirySign::kPositive, call.key.now());
  if (when) return *when;
  call.reply.Error(when.error());
  return std::unexpected(false);
}

void RunSet(const Call& call) {
  StringOptions options;
  if (!ReadStringOptions(call.words.subspan(2), true, &options)) return call.SyntaxError();
  const auto expires_at = ExpiryOf(call, options);
  if (!expires_at) return;
  if (options.get && !call.Is(Type::kString)) return;
  bool refused = IsThere(call) ? options.if_absent : options.if_present;
  if (options.test) {
    const auto passes = Passes(call, *options.test);
    if (!passes) return;
    refused = !*passes;
  }
  if (options.get) {
    ShowString(call);
  } else if (refused) {
    call.reply.Null();
  } else {
    call.reply.Status("OK");
  }
  if (refused) return;
  const bool reads =
      options.if_absent || options.if_present || options.test || options.get || options.keep_ttl;
  if (!reads) call.key.Overwrite();
  const bool keeps = options.keep_ttl && IsThere(call);
  call.key.SetString(std::string(call.words[1]), keeps ? call.key.expires_at() : *expires_at);
}

void RunSetNx(const Call& call) {
  const bool absent = !IsThere(call);
  call.reply.Integer(absent ? 1 : 0);
  if (absent) call.key.SetString(std::string(call.words[1]), std::nullopt);
}

void RunGetSet(const Call& call) {
  if (!call.Is(Type::kString)) return;
  ShowString(call);
  call.key.SetString(std::string(call.words[1]), std::nullopt);
}

void RunGet(const Call& call) {
  if (call.Is(Type::kString)) ShowString(call);
}

// MGET's: null for what is no string.
void RunGetIfString(const Call& call) {
  if (call.key.type() != Type::kString) return call.reply.Null();
  ShowString(call);
}

void RunGetDel(const Call& call) {
  if (!call.Is(Type::kString)) return;
  ShowString(call);
  if (IsThere(call)) call.key.Clear();
}

// DELEX [IFEQ | IFNE value | IFDEQ | IFDNE digest], and Valkey's DELIFEQ value.
void RunDelEx(const Call& call) {
  const bool tests = call.words.size() > 1;
  std::optional<ValueTest> test;
  if (WordIs(call.name(), "DELIFEQ")) {
    test = ValueTest{.expected = call.words[1]};
  } else if (tests) {
    test = ValueTestOf(call.words[1]);
    if (!test) {
      return call.reply.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    }
    if (call.words.size() != 3) return call.SyntaxError();
    test->expected = call.words[2];
  }
  if (!IsThere(call)) return call.reply.Integer(0);
  const auto passes = test ? Passes(call, *test) : true;
  if (!passes) return;
  call.reply.Integer(*passes ? 1 : 0);
  if (*passes) call.key.Clear();
}

void RunDigest(const Call& call) {
  if (!call.Is(Type::kString)) return;
  if (!IsThere(call)) return call.reply.Null();
  call.reply.Bulk(DigestOf(call.key.text()));
}

void RunGetEx(const Call& call) {
  StringOptions options;
  if (!ReadStringOptions(call.arguments(), false, &options)) return call.SyntaxError();
  const auto expires_at = ExpiryOf(call, options);
  if (!expires_at || !call.Is(Type::kString)) return;
  ShowString(call);
  if (!IsThere(call)) return;
  if (options.persist) {
    if (call.key.expires_at() != lattice::Sibling::kNever) {
      call.key.Expire(lattice::Sibling::kNever);
      call.reply.AddEvent({'g', "persist"});
    }
  } else if (*expires_at && **expires_at <= call.key.now()) {
    call.key.Clear();
    call.reply.AddEvent({'g', "del"});
  } else if (*expires_at) {
    call.key.Expire(**expires_at);
    call.reply.AddEvent({'g', "expire"});
  }
}

void RunStrLen(const Call& call) {
  if (call.Is(Type::kString)) call.reply.Integer(static_cast<int64_t>(call.key.text().size()));
}

// The same with another value, as long as it would have lived.
void RunAppend(const Call& call) {
  if (!call.Is(Type::kString)) return;
  if (call.key.text().size() + call.words[1].size() > kValueBytesMax) {
    return call.reply.Error(kTooLong);
  }
  std::string value = call.key.TakeText();
  value += call.words[1];
  call.reply.Integer(static_cast<int64_t>(value.size()));
  ReplaceText(call, std::move(value));
}

void RunGetRange(const Call& call) {
  const auto start = call.Integer(call.words[1]);
  if (!start) return;
  const auto stop = call.Integer(call.words[2]);
  if (!stop || !call.Is(Type::kString)) return;
  const std::string_view value = call.key.text();
  // Both beyond the beginning, and in the wrong order, are nothing.
  if (*start < 0 && *stop < 0 && *start > *stop) return call.reply.Bulk("");
  Range range = RangeOf(*start, *stop, value.size());
  range.last = std::max<int64_t>(range.last, *stop < 0 ? 0 : range.last);
  if (value.empty() || range.size() == 0) return call.reply.Bulk("");
  call.reply.Bulk(
      value.substr(static_cast<size_t>(range.first), static_cast<size_t>(range.size())));
}

void RunSetRange(const Call& call) {
  const auto offset = call.Integer(call.words[1]);
  if (!offset) return;
  if (*offset < 0) return call.reply.Error("ERR offset is out of range");
  if (!call.Is(Type::kString)) return;
  const std::string_view part = call.words[2];
  if (part.empty()) return call.reply.Integer(std::ssize(call.key.text()));
  if (std::cmp_greater(*offset, kValueBytesMax - std::min(part.size(), kValueBytesMax))) {
    return call.reply.Error(kTooLong);
  }
  const auto at = static_cast<size_t>(*offset);
  std::string value = call.key.TakeText();
  value.resize(std::max(value.size(), at + part.size()));
  value.replace(at, part.size(), part);
  call.reply.Integer(static_cast<int64_t>(value.size()));
  ReplaceText(call, std::move(value));
}

// --- Numbers

void Increment(const Call& call, int64_t by) {
  if (!call.Is(Type::kString)) return;
  const auto now = IsThere(call) ? ParseInteger(call.key.text()) : 0;
  if (!now) return call.reply.Error(kNotAnInteger);
  int64_t sum = 0;
  if (__builtin_add_overflow(*now, by, &sum)) return call.reply.Error(kOverflow);
  call.key.Add(Type::kString, "", {.whole = by});
  call.reply.Integer(sum);
}

void RunIncr(const Call& call) { Increment(call, 1); }
void RunDecr(const Call& call) { Increment(call, -1); }
void RunIncrBy(const Call& call) {
  if (const auto by = call.Integer(call.words[1])) Increment(call, *by);
}
void RunDecrBy(const Call& call) {
  const auto by = call.Integer(call.words[1]);
  if (!by) return;
  if (*by == std::numeric_limits<int64_t>::min()) {
    return call.reply.Error("ERR decrement would overflow");
  }
  Increment(call, -*by);
}

void RunIncrByFloat(const Call& call) {
  if (!call.Is(Type::kString)) return;
  const auto now = IsThere(call) ? ParseFloat(call.key.text()) : 0;
  const auto by = ParseFloat(call.words[1]);
  if (!now || !by) return call.reply.Error(kNotAFloat);
  if (!std::isfinite(*now + *by)) {
    return call.reply.Error("ERR increment would produce NaN or Infinity");
  }
  call.key.Add(Type::kString, "", {.fraction = *by});
  call.reply.Bulk(call.key.text());
}

}  // namespace

std::span<const Command> StringCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"APPEND", 3, kStore | kFast, kOneKey, Scope::kSize, kNoGrowth, Event('$', "append", kAlways),
       RunAppend, "string", "2.0.0", "Appends to a string, creating the key if necessary."},
      {"DECR", 2, kStore | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "incrby", kAlways), RunDecr, "string", "1.0.0", "Decrements an integer by one."},
      {"DECRBY", 3, kStore | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "incrby", kAlways), RunDecrBy, "string", "1.0.0",
       "Decrements an integer by a given amount."},
      {"DELEX", -2, kWrite | kFast, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "del", kUnlessZero), RunDelEx, "string", "8.4.0",
       "Deletes a key if its value meets a condition."},
      {"DELIFEQ", 3, kWrite | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "del", kUnlessZero), RunDelEx, "string", "9.0.0",
       "Deletes a key if it has this value."},
      {"DIGEST", 2, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunDigest, "string", "8.4.0",
       "Returns the XXH3 hash of a string."},
      Step("GET", 1, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunGet),
      {"GETDEL", 2, kWrite | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "del", kUnlessEmpty), RunGetDel, "string", "6.2.0",
       "Returns the value of a key and deletes the key."},
      {"GETEX", -2, kWrite | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunGetEx,
       "string", "6.2.0", "Returns the value of a key and changes its expiry."},
      {"GETRANGE", 4, kReadOnly, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunGetRange, "string",
       "2.4.0", "Returns a substring."},
      {"GETSET", 3, kStore | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "set", kAlways), RunGetSet, "string", "1.0.0",
       "Sets a key and returns its previous value."},
      {"INCR", 2, kStore | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "incrby", kAlways), RunIncr, "string", "1.0.0", "Increments an integer by one."},
      {"INCRBY", 3, kStore | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "incrby", kAlways), RunIncrBy, "string", "1.0.0",
       "Increments an integer by a given amount."},
      {"INCRBYFLOAT", 3, kStore | kFast | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "incrbyfloat", kAlways), RunIncrByFloat, "string", "2.6.0",
       "Increments a number by a floating-point amount."},
      Step("MGET", 1, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunGetIfString),
      Step("SET", 2, kStore, Scope::kSize, kNoGrowth, Event('$', "set", kUnlessEmpty), RunSet),
      {"SETNX", 3, kStore | kFast, kOneKey, Scope::kSize, kNoGrowth, Event('$', "set", kUnlessZero),
       RunSetNx, "string", "1.0.0", "Sets a key if it does not exist."},
      {"SETRANGE", 4, kStore, kOneKey, Scope::kSize, kNoGrowth, Event('$', "setrange", kUnlessZero),
       RunSetRange, "string", "2.2.0", "Overwrites part of a string."},
      {"STRLEN", 2, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunStrLen, "string", "2.2.0",
       "Returns the length of a string."},
      {"SUBSTR", 4, kReadOnly, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunGetRange, "string",
       "1.0.0", "Returns a substring."},
  });
  return kCommands;
}

}  // namespace eddy::types
