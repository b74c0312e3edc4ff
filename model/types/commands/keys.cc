// Commands on keys of any type.
#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "model/types/expiry.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

constexpr WallTime kNever = lattice::Sibling::kNever;
// What TTL and its kin answer for a key without expiry, and for none.
constexpr int64_t kLivesForEver = -1;
constexpr int64_t kNoKey = -2;

bool IsThere(const Elements& key) { return key.type() != Type::kNone; }

void RunDel(const Call& call) {
  call.reply.Integer(IsThere(call.key) ? 1 : 0);
  if (!IsThere(call.key)) return;
  call.key.Overwrite();
  call.key.Clear();
}

void RunExists(const Call& call) { call.reply.Integer(IsThere(call.key) ? 1 : 0); }

// For whoever tells that it has: in milliseconds since 1970; 0: it has not.
void RunExpired(const Call& call) {
  const auto expired_at = call.key.expired_at();
  call.reply.Integer(expired_at ? expired_at->time_since_epoch().count() : 0);
}

// EDDY.NEXTEXPIRY since: the first time after that at which the key or one of its fields expires or
// has expired. Both are in milliseconds since 1970; 0: there is none.
void RunNextExpiry(const Call& call) {
  const auto since_ms = call.Integer(call.words[1]);
  if (!since_ms) return;
  WallTime next = call.key.unseen_expiry();
  for (const lattice::Sibling& sibling : call.key.record().siblings()) {
    if (sibling.expires_at.time_since_epoch().count() > *since_ms) {
      next = std::min(next, sibling.expires_at);
    }
  }
  call.reply.Integer(next == kNever ? 0 : next.time_since_epoch().count());
}

void RunType(const Call& call) { call.reply.Status(NameOf(call.key.type())); }

// In milliseconds since `origin`, or one of the two answers above.
int64_t ExpirySince(WallTime origin, bool there, WallTime expires_at) {
  if (!there) return kNoKey;
  return expires_at == kNever ? kLivesForEver : (expires_at - origin).count();
}

int64_t InSeconds(int64_t ms) { return ms < 0 ? ms : ms / 1000 + (ms % 1000 >= 500 ? 1 : 0); }

int64_t ExpirySince(const Call& call, WallTime origin) {
  return ExpirySince(origin, IsThere(call.key), call.key.expires_at());
}
void RunTtl(const Call& call) { call.reply.Integer(InSeconds(ExpirySince(call, call.key.now()))); }
void RunPTtl(const Call& call) { call.reply.Integer(ExpirySince(call, call.key.now())); }
void RunExpireTime(const Call& call) { call.reply.Integer(InSeconds(ExpirySince(call, {}))); }
void RunPExpireTime(const Call& call) { call.reply.Integer(ExpirySince(call, {})); }

// When an expiry may be changed, given the one that is there; what lives for ever counts as
// expiring last.
struct Conditions {
  bool if_none = false;
  bool if_some = false;
  bool if_later = false;
  bool if_earlier = false;

  // False: the word is none of them.
  bool Take(std::string_view word) {
    if (WordIs(word, "NX")) return if_none = true;
    if (WordIs(word, "XX")) return if_some = true;
    if (WordIs(word, "GT")) return if_later = true;
    if (WordIs(word, "LT")) return if_earlier = true;
    return false;
  }
  // Empty: they can be met.
  std::string_view Contradiction() const {
    if (if_none && (if_some || if_later || if_earlier)) {
      return "ERR NX and XX, GT or LT options at the same time are not compatible";
    }
    if (if_later && if_earlier) {
      return "ERR GT and LT options at the same time are not compatible";
    }
    return {};
  }
  bool Allow(WallTime present, WallTime wanted) const {
    if (if_none && present != kNever) return false;
    if (if_some && present == kNever) return false;
    if (if_later && wanted <= present) return false;
    if (if_earlier && wanted >= present) return false;
    return true;
  }
};

void Expire(const Call& call, ExpiryUnit unit) {
  Conditions conditions;
  for (const std::string_view word : call.words.subspan(2)) {
    if (!conditions.Take(word)) {
      return call.reply.Error(fmt::format("ERR Unsupported option {}", word.substr(0, 128)));
    }
  }
  if (const auto error = conditions.Contradiction(); !error.empty()) {
    return call.reply.Error(error);
  }
  const auto when = ReadExpiry(call.name(), call.words[1], unit, ExpirySign::kAny, call.key.now());
  if (!when) return call.reply.Error(when.error());
  const bool changes = IsThere(call.key) && conditions.Allow(call.key.expires_at(), *when);
  call.reply.Integer(changes ? 1 : 0);
  if (!changes) return;
  if (*when <= call.key.now()) {
    call.key.Clear();
    call.reply.AddEvent({'g', "del"});
  } else {
    call.key.Expire(*when);
  }
}

void RunExpire(const Call& call) { Expire(call, {.seconds = true, .absolute = false}); }
void RunExpireAt(const Call& call) { Expire(call, {.seconds = true, .absolute = true}); }
void RunPExpire(const Call& call) { Expire(call, {.seconds = false, .absolute = false}); }
void RunPExpireAt(const Call& call) { Expire(call, {.seconds = false, .absolute = true}); }

void RunPersist(const Call& call) {
  const bool changes = IsThere(call.key) && call.key.expires_at() != kNever;
  call.reply.Integer(changes ? 1 : 0);
  if (changes) call.key.Expire(kNever);
}

// --- Of the fields of a hash

// NAME ... FIELDS count field ... from `at` on; answers the error, and returns nothing.
std::optional<std::span<const std::string_view>> ReadFields(const Call& call, size_t at) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  if (call.words.size() < at + 3 || !WordIs(call.words[at], "FIELDS")) {
    return fail("ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  const auto count = ParseInteger(call.words[at + 1]);
  if (!count || *count < 1) return fail("ERR Number of fields must be a positive integer");
  const auto fields = call.words.subspan(at + 2);
  if (std::cmp_not_equal(*count, fields.size())) {
    return fail("ERR The `numfields` parameter must match the number of arguments");
  }
  return fields;
}

// A time that has passed deletes the field.
void SetFieldExpiry(const Call& call, const Elements::Element* field, WallTime when) {
  if (when <= call.key.now()) return call.key.Remove(field);
  call.key.ExpireField(field, when);
}

void AddFieldExpiryEvent(const Call& call, WallTime when) {
  if (when == kNever) return call.reply.AddEvent({'h', "hpersist"});
  if (when > call.key.now()) {
    return call.reply.AddEvent({'h', "hexpire", when.time_since_epoch().count()});
  }
  call.reply.AddEvent({'h', "hdel"});
  if (call.key.size() == 0) call.reply.AddEvent({'g', "del"});
}

void ExpireFields(const Call& call, ExpiryUnit unit) {
  Conditions conditions;
  size_t at = 2;
  if (call.words.size() > at && conditions.Take(call.words[at])) ++at;
  const auto fields = ReadFields(call, at);
  if (!fields) return;
  const auto when = ReadExpiry(call.name(), call.words[1], unit, ExpirySign::kAny, call.key.now());
  if (!when) return call.reply.Error(when.error());
  if (!call.Is(Type::kHash)) return;
  bool changed = false;
  call.reply.Array(fields->size());
  for (const std::string_view field : *fields) {
    const Elements::Element* const element = call.key.Find(field);
    if (element == nullptr) {
      call.reply.Integer(kNoKey);
    } else if (!conditions.Allow(element->expires_at, *when)) {
      call.reply.Integer(0);
    } else {
      call.reply.Integer(*when <= call.key.now() ? 2 : 1);
      SetFieldExpiry(call, element, *when);
      changed = true;
    }
  }
  if (changed) AddFieldExpiryEvent(call, *when);
}

void RunHExpire(const Call& call) { ExpireFields(call, {.seconds = true, .absolute = false}); }
void RunHExpireAt(const Call& call) { ExpireFields(call, {.seconds = true, .absolute = true}); }
void RunHPExpire(const Call& call) { ExpireFields(call, {.seconds = false, .absolute = false}); }
void RunHPExpireAt(const Call& call) { ExpireFields(call, {.seconds = false, .absolute = true}); }

void RunHPersist(const Call& call) {
  const auto fields = ReadFields(call, 1);
  if (!fields || !call.Is(Type::kHash)) return;
  bool changed = false;
  call.reply.Array(fields->size());
  for (const std::string_view field : *fields) {
    const Elements::Element* const element = call.key.Find(field);
    if (element == nullptr) {
      call.reply.Integer(kNoKey);
    } else if (element->expires_at == kNever) {
      call.reply.Integer(kLivesForEver);
    } else {
      call.reply.Integer(1);
      call.key.ExpireField(element, kNever);
      changed = true;
    }
  }
  if (changed) AddFieldExpiryEvent(call, kNever);
}

void ShowFieldExpiry(const Call& call, WallTime origin, bool in_seconds) {
  const auto fields = ReadFields(call, 1);
  if (!fields || !call.Is(Type::kHash)) return;
  call.reply.Array(fields->size());
  for (const std::string_view field : *fields) {
    const Elements::Element* const element = call.key.Find(field);
    const int64_t ms =
        ExpirySince(origin, element != nullptr, element == nullptr ? kNever : element->expires_at);
    // Redis rounds up here, unlike in TTL.
    call.reply.Integer(in_seconds && ms > 0 ? (ms - 1) / 1000 + 1 : ms);
  }
}

void RunHTtl(const Call& call) { ShowFieldExpiry(call, call.key.now(), true); }
void RunHPTtl(const Call& call) { ShowFieldExpiry(call, call.key.now(), false); }
void RunHExpireTime(const Call& call) { ShowFieldExpiry(call, {}, true); }
void RunHPExpireTime(const Call& call) { ShowFieldExpiry(call, {}, false); }

// The arguments of HGETEX and HSETEX.
struct FieldOptions {
  std::span<const std::string_view> fields;  // of HSETEX: with their values
  std::optional<WallTime> expires_at;
  bool keeps_expiry = false;
  std::optional<bool> must_exist;
  std::optional<bool> key_must_exist;  // only Valkey has this
};

std::expected<FieldOptions, std::string> ParseFieldOptions(const Call& call, bool sets) {
  using Refusal = std::unexpected<std::string>;
  const std::string_view timeless = sets ? "KEEPTTL" : "PERSIST";
  const size_t field_words = sets ? 2 : 1;
  FieldOptions options;
  for (size_t at = 1; at < call.words.size(); ++at) {
    const std::string_view word = call.words[at];
    const size_t left = call.words.size() - at - 1;
    const auto unit = ExpiryUnitOf(word);
    if ((unit || WordIs(word, timeless)) && (options.expires_at || options.keeps_expiry)) {
      return Refusal(fmt::format(
          "ERR Only one of EX, PX, EXAT, PXAT or {} arguments can be specified", timeless));
    }
    if (WordIs(word, "FIELDS") && left > 0 && options.fields.empty()) {
      const int64_t count = ParseInteger(call.words[++at]).value_or(0);
      if (count < 1) return Refusal("ERR invalid number of fields");
      if (std::cmp_greater(count, (left - 1) / field_words))
        return Refusal("ERR wrong number of arguments");
      options.fields = call.words.subspan(at + 1, static_cast<size_t>(count) * field_words);
      at += options.fields.size();
    } else if (unit && left > 0) {
      const auto when =
          ReadExpiry(call.name(), call.words[++at], *unit, ExpirySign::kAny, call.key.now());
      if (!when) return Refusal(when.error());
      if (call.words[at].starts_with('-')) return Refusal("ERR invalid expire time, must be >= 0");
      options.expires_at = *when;
    } else if (WordIs(word, timeless)) {
      options.keeps_expiry = sets;
      if (!sets) options.expires_at = kNever;
    } else if (sets && (WordIs(word, "FNX") || WordIs(word, "FXX"))) {
      if (options.must_exist.has_value())
        return Refusal("ERR Only one of FXX or FNX arguments can be specified");
      options.must_exist = WordIs(word, "FXX");
    } else if (sets && (WordIs(word, "NX") || WordIs(word, "XX"))) {
      if (options.key_must_exist.has_value()) return Refusal(std::string(kSyntaxError));
      options.key_must_exist = WordIs(word, "XX");
    } else {
      return Refusal(fmt::format("ERR unknown argument: {}", word.substr(0, 128)));
    }
  }
  if (options.fields.empty()) return Refusal("ERR missing FIELDS argument");
  return options;
}

void ShowAndExpireFields(const Call& call, std::span<const std::string_view> fields,
                         std::optional<WallTime> when) {
  if (!call.Is(Type::kHash)) return;
  bool changed = false;
  call.reply.Array(fields.size());
  for (const std::string_view field : fields) {
    const Elements::Element* const element = call.key.Find(field);
    element == nullptr ? call.reply.Null() : call.reply.Bulk(element->value);
    if (element == nullptr || !when || element->expires_at == *when) continue;
    SetFieldExpiry(call, element, *when);
    changed = true;
  }
  if (changed) AddFieldExpiryEvent(call, *when);
}

void RunHGetDel(const Call& call) {
  if (const auto fields = ReadFields(call, 1)) ShowAndExpireFields(call, *fields, WallTime::min());
}

void RunHGetEx(const Call& call) {
  const auto options = ParseFieldOptions(call, false);
  if (!options) return call.reply.Error(options.error());
  ShowAndExpireFields(call, options->fields, options->expires_at);
}

void RunHSetEx(const Call& call) {
  const auto options = ParseFieldOptions(call, true);
  if (!options) return call.reply.Error(options.error());
  if (!call.Is(Type::kHash)) return;
  const bool exists = call.key.type() != Type::kNone;
  if (options->key_must_exist.value_or(exists) != exists) return call.reply.Integer(0);
  const auto pairs = options->fields;
  for (size_t at = 0; options->must_exist.has_value() && at < pairs.size(); at += 2) {
    if ((call.key.Find(pairs[at]) != nullptr) != *options->must_exist) return call.reply.Integer(0);
  }
  for (size_t at = 0; at < pairs.size(); at += 2) {
    const Elements::Element* const old = call.key.Find(pairs[at]);
    const WallTime when = options->keeps_expiry && old != nullptr
                              ? old->expires_at
                              : options->expires_at.value_or(kNever);
    if (when > call.key.now()) {
      call.key.Set(Type::kHash, pairs[at], std::string(pairs[at + 1]), when);
    } else if (old != nullptr) {
      call.key.Remove(old);
    }
  }
  call.reply.Integer(1);
  if (options->expires_at) AddFieldExpiryEvent(call, *options->expires_at);
}

}  // namespace

std::span<const Command> KeyCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("DEL", 1, kWrite, Scope::kSize, kNoGrowth, Event('g', "del", kUnlessZero), RunDel),
      Step("EDDY.EXPIRED", 1, kReadOnly, Scope::kWhole, kNoGrowth, kNoEvent, RunExpired),
      Step("EDDY.NEXTEXPIRY", 2, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunNextExpiry),
      Step("EXISTS", 1, kReadOnly | kSharesView, Scope::kSize, kNoGrowth, kNoEvent, RunExists),
      {"EXPIRE", -3, kWrite | kFast, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "expire", kUnlessZero), RunExpire, "generic", "1.0.0",
       "Sets the time to live of a key, in seconds."},
      {"EXPIREAT", -3, kWrite | kFast, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "expire", kUnlessZero), RunExpireAt, "generic", "1.2.0",
       "Sets the expiry of a key to a Unix time in seconds."},
      {"EXPIRETIME", 2, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunExpireTime, "generic",
       "7.0.0", "Returns the expiry of a key as a Unix time in seconds."},
      {"HEXPIRE", -6, kWrite | kFast, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHExpire,
       "hash", "7.4.0", "Sets the time to live of fields, in seconds."},
      {"HEXPIREAT", -6, kWrite | kFast, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent,
       RunHExpireAt, "hash", "7.4.0", "Sets the expiry of fields to a Unix time in seconds."},
      {"HEXPIRETIME", -5, kRead, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHExpireTime,
       "hash", "7.4.0", "Returns the expiry of fields as a Unix time in seconds."},
      {"HGETDEL", -5, kWrite | kFast | kShows, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent,
       RunHGetDel, "hash", "8.0.0", "Returns the values of fields and deletes them."},
      {"HGETEX", -5, kWrite | kFast | kShows, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent,
       RunHGetEx, "hash", "8.0.0", "Returns the values of fields and changes their expiry."},
      {"HPERSIST", -5, kWrite | kFast, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHPersist,
       "hash", "7.4.0", "Removes the expiry of fields."},
      {"HPEXPIRE", -6, kWrite | kFast, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHPExpire,
       "hash", "7.4.0", "Sets the time to live of fields, in milliseconds."},
      {"HPEXPIREAT", -6, kWrite | kFast, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent,
       RunHPExpireAt, "hash", "7.4.0", "Sets the expiry of fields to a Unix time in milliseconds."},
      {"HPEXPIRETIME", -5, kRead, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHPExpireTime,
       "hash", "7.4.0", "Returns the expiry of fields as a Unix time in milliseconds."},
      {"HPTTL", -5, kRead, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHPTtl, "hash",
       "7.4.0", "Returns the time to live of fields, in milliseconds."},
      {"HSETEX", -6, kStore | kFast, kOneKey, Scope::kArguments, kAddsElements,
       Event('h', "hset", kUnlessZero), RunHSetEx, "hash", "8.0.0",
       "Sets fields and their expiry."},
      {"HTTL", -5, kRead, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent, RunHTtl, "hash", "7.4.0",
       "Returns the time to live of fields, in seconds."},
      {"PERSIST", 2, kWrite | kFast, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "persist", kUnlessZero), RunPersist, "generic", "2.2.0",
       "Removes the expiry of a key."},
      {"PEXPIRE", -3, kWrite | kFast, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "expire", kUnlessZero), RunPExpire, "generic", "2.6.0",
       "Sets the time to live of a key, in milliseconds."},
      {"PEXPIREAT", -3, kWrite | kFast, kOneKey, Scope::kSize, kNoGrowth,
       Event('g', "expire", kUnlessZero), RunPExpireAt, "generic", "2.6.0",
       "Sets the expiry of a key to a Unix time in milliseconds."},
      {"PEXPIRETIME", 2, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunPExpireTime,
       "generic", "7.0.0", "Returns the expiry of a key as a Unix time in milliseconds."},
      {"PTTL", 2, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunPTtl, "generic", "2.6.0",
       "Returns the time to live of a key, in milliseconds."},
      {"TTL", 2, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunTtl, "generic", "1.0.0",
       "Returns the time to live of a key, in seconds."},
      {"TYPE", 2, kRead | kSharesView, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunType,
       "generic", "1.0.0", "Returns the type of a key."},
  });
  return kCommands;
}

}  // namespace eddy::types
