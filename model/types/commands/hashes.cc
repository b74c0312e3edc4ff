// Commands on hashes.
#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <utility>

#include "base/text/text.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

using Element = Elements::Element;

std::optional<std::string_view> ValueOf(const Element* element) {
  return element == nullptr ? std::nullopt : std::optional(element->value);
}

void RunHSet(const Call& call) {
  const auto pairs = call.arguments();
  if (pairs.size() % 2 != 0) return call.WrongWords();
  if (!call.Is(Type::kHash)) return;
  const size_t before = call.key.size();
  for (size_t at = 0; at < pairs.size(); at += 2) {
    call.key.Set(Type::kHash, pairs[at], std::string(pairs[at + 1]));
  }
  if (WordIs(call.name(), "HMSET")) return call.reply.Status("OK");
  call.reply.Integer(static_cast<int64_t>(call.key.size() - before));
}

void RunHSetNx(const Call& call) {
  if (!call.Is(Type::kHash)) return;
  const bool absent = call.key.Find(call.words[1]) == nullptr;
  call.reply.Integer(absent ? 1 : 0);
  if (absent) call.key.Set(Type::kHash, call.words[1], std::string(call.words[2]));
}

void RunHGet(const Call& call) {
  if (call.Is(Type::kHash)) call.reply.BulkOrNull(ValueOf(call.key.Find(call.words[1])));
}

void RunHMGet(const Call& call) {
  if (!call.Is(Type::kHash)) return;
  call.reply.Array(call.arguments().size());
  for (const std::string_view field : call.arguments()) {
    call.reply.BulkOrNull(ValueOf(call.key.Find(field)));
  }
}

void RunHDel(const Call& call) {
  if (!call.Is(Type::kHash)) return;
  int64_t removed = 0;
  for (const std::string_view field : call.arguments()) {
    const Element* const element = call.key.Find(field);
    if (element == nullptr) continue;
    call.key.Remove(element);
    ++removed;
  }
  call.reply.Integer(removed);
}

void RunHLen(const Call& call) {
  if (call.Is(Type::kHash)) call.reply.Integer(static_cast<int64_t>(call.key.size()));
}

void RunHExists(const Call& call) {
  if (call.Is(Type::kHash)) call.reply.Integer(call.key.Find(call.words[1]) != nullptr ? 1 : 0);
}

void RunHStrLen(const Call& call) {
  if (!call.Is(Type::kHash)) return;
  const auto value = ValueOf(call.key.Find(call.words[1]));
  call.reply.Integer(static_cast<int64_t>(value.value_or("").size()));
}

void RunHGetAll(const Call& call) {
  if (!call.Is(Type::kHash)) return;
  call.reply.Map(call.key.size());
  for (const Element* element : call.key.All()) {
    call.reply.Bulk(element->name);
    call.reply.Bulk(element->value);
  }
}

void RunHKeys(const Call& call) {
  if (!call.Is(Type::kHash)) return;
  call.reply.Array(call.key.size());
  for (const Element* element : call.key.All()) call.reply.Bulk(element->name);
}

void RunHVals(const Call& call) {
  if (!call.Is(Type::kHash)) return;
  call.reply.Array(call.key.size());
  for (const Element* element : call.key.All()) call.reply.Bulk(element->value);
}

void RunHIncrBy(const Call& call) {
  const auto by = call.Integer(call.words[2]);
  if (!by || !call.Is(Type::kHash)) return;
  const Element* const element = call.key.Find(call.words[1]);
  const auto now = element == nullptr ? 0 : ParseInteger(element->value);
  if (!now) return call.reply.Error("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*now, *by, &sum)) {
    return call.reply.Error("ERR increment or decrement would overflow");
  }
  call.key.Add(Type::kHash, call.words[1], {.whole = *by});
  call.reply.Integer(sum);
}

void RunHIncrByFloat(const Call& call) {
  const auto by = ParseFloat(call.words[2]);
  if (!by) return call.reply.Error(kNotAFloat);
  if (!std::isfinite(*by)) return call.reply.Error("ERR value is NaN or Infinity");
  if (!call.Is(Type::kHash)) return;
  const Element* const element = call.key.Find(call.words[1]);
  const auto now = element == nullptr ? 0 : ParseFloat(element->value);
  if (!now) return call.reply.Error("ERR hash value is not a float");
  if (!std::isfinite(*now + *by)) {
    return call.reply.Error("ERR increment would produce NaN or Infinity");
  }
  call.key.Add(Type::kHash, call.words[1], {.fraction = *by});
  call.reply.Bulk(call.key.Find(call.words[1])->value);
}

void RunHRandField(const Call& call) {
  const bool with_values = call.words.size() == 3 && WordIs(call.words[2], "WITHVALUES");
  if (call.words.size() > 2 && !with_values) return call.SyntaxError();
  const bool many = call.words.size() > 1;
  const auto count = many ? call.Integer(call.words[1]) : 1;
  if (!count || !call.Is(Type::kHash)) return;
  if (*count < -kDrawnMax) return call.reply.Error("ERR value is out of range");
  const auto drawn = Draw(call.key, *count, &call.random);
  if (!many) {
    return drawn.empty() ? call.reply.Null() : call.reply.Bulk(drawn.front()->name);
  }
  if (with_values) {
    call.reply.Pairs(drawn.size());
  } else {
    call.reply.Array(drawn.size());
  }
  for (const Element* element : drawn) {
    call.reply.Bulk(element->name);
    if (with_values) call.reply.Bulk(element->value);
  }
}

void RunHScan(const Call& call) {
  const auto page = BeginScanReply(call, Type::kHash);
  if (!page) return;
  call.reply.Array(page->found.size() * (page->no_values ? 1 : 2));
  for (const Element* element : page->found) {
    call.reply.Bulk(element->name);
    if (!page->no_values) call.reply.Bulk(element->value);
  }
}

}  // namespace

std::span<const Command> HashCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"HDEL", -3, kWrite | kFast | kSharesView, kOneKey, Scope::kArguments, kNoGrowth,
       Event('h', "hdel", kUnlessZero), RunHDel, "hash", "2.0.0", "Deletes fields."},
      {"HEXISTS", 3, kRead | kSharesView, kOneKey, Scope::kFirst, kNoGrowth, kNoEvent, RunHExists,
       "hash", "2.0.0", "Tests whether a field exists."},
      {"HGET", 3, kRead | kSharesView, kOneKey, Scope::kFirst, kNoGrowth, kNoEvent, RunHGet, "hash",
       "2.0.0", "Returns the value of a field."},
      {"HGETALL", 2, kReadOnly | kSharesView, kOneKey, Scope::kWhole, kNoGrowth, kNoEvent,
       RunHGetAll, "hash", "2.0.0", "Returns all fields and values."},
      {"HINCRBY", 4, kStore | kFast | kAdds | kShows | kSharesView, kOneKey, Scope::kFirst,
       kAddsElements, Event('h', "hincrby", kAlways), RunHIncrBy, "hash", "2.0.0",
       "Increments the integer in a field."},
      {"HINCRBYFLOAT", 4, kStore | kFast | kAdds | kShows | kSharesView, kOneKey, Scope::kFirst,
       kAddsElements, Event('h', "hincrbyfloat", kAlways), RunHIncrByFloat, "hash", "2.6.0",
       "Increments a field by a floating-point amount."},
      {"HKEYS", 2, kReadOnly | kSharesView, kOneKey, Scope::kWhole, kNoGrowth, kNoEvent, RunHKeys,
       "hash", "2.0.0", "Returns the names of all fields."},
      {"HLEN", 2, kRead | kSharesView, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunHLen, "hash",
       "2.0.0", "Returns the number of fields."},
      {"HMGET", -3, kRead | kSharesView, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHMGet,
       "hash", "2.0.0", "Returns the values of several fields."},
      {"HMSET", -4, kStore | kFast | kAdds | kSharesView, kOneKey, Scope::kFields, kAddsElements,
       Event('h', "hset", kAlways), RunHSet, "hash", "2.0.0", "Sets fields."},
      {"HRANDFIELD", -2, kReadOnly, kOneKey, Scope::kDraw, kNoGrowth, kNoEvent, RunHRandField,
       "hash", "6.2.0", "Returns random fields."},
      {"HSCAN", -3, kReadOnly, kOneKey, Scope::kScan, kNoGrowth, kNoEvent, RunHScan, "hash",
       "2.8.0", "Iterates over fields and values."},
      {"HSET", -4, kStore | kFast | kAdds | kSharesView, kOneKey, Scope::kFields, kAddsElements,
       Event('h', "hset", kAlways), RunHSet, "hash", "2.0.0", "Sets fields."},
      {"HSETNX", 4, kStore | kFast | kSharesView, kOneKey, Scope::kFirst, kAddsElements,
       Event('h', "hset", kUnlessZero), RunHSetNx, "hash", "2.0.0",
       "Sets a field if it does not exist."},
      {"HSTRLEN", 3, kRead | kSharesView, kOneKey, Scope::kFirst, kNoGrowth, kNoEvent, RunHStrLen,
       "hash", "3.2.0", "Returns the length of a field's value."},
      {"HVALS", 2, kReadOnly | kSharesView, kOneKey, Scope::kWhole, kNoGrowth, kNoEvent, RunHVals,
       "hash", "2.0.0", "Returns the values of all fields."},
  });
  return kCommands;
}

}  // namespace eddy::types
