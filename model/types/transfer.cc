// DUMP and RESTORE: a key as bytes that any cluster of Eddy takes, its expiry left out. The Redis
// ports convert this format to Redis's and back (server/api/redis/commands/resp_dump.h).
//
//   payload = "EDDY" version(u8, = 1) type(bytes) count(varint) element* checksum(u64)
//   element = name(bytes) value(bytes) expiry(varint)
//
// Elements are those of model/types/elements.h, in their order; one of a list has no name, and a
// score is a number as model/types/structures/number.h keeps it. Only fields of hashes expire:
// milliseconds since 1970, 0 for never. The checksum is the XXH3 of all before it.
#include "model/types/transfer.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/types/run.h"
#include "model/types/structures/list_position.h"
#include "model/types/whole.h"

namespace eddy::types {

namespace {

constexpr std::string_view kPayloadBegin = "EDDY\x01";
constexpr size_t kChecksumBytes = 8;
constexpr WallTime kNoExpiry = lattice::Sibling::kNever;

struct PayloadElement {
  std::string_view name;
  std::string_view value;
  WallTime expires_at = kNoExpiry;
};

struct Payload {
  Type type = Type::kNone;
  std::vector<PayloadElement> elements;
};

// What is between the beginning and the checksum; nullopt: it is no payload, or damaged.
std::optional<std::string_view> PayloadBody(std::string_view payload) {
  if (payload.size() < kPayloadBegin.size() + kChecksumBytes) return std::nullopt;
  const std::string_view checked = payload.substr(0, payload.size() - kChecksumBytes);
  if (!checked.starts_with(kPayloadBegin)) return std::nullopt;
  if (ByteReader(payload.substr(checked.size())).U64() != Hash64(checked)) return std::nullopt;
  return checked.substr(kPayloadBegin.size());
}

// The checksum only detects accidents: any client can compute one.
bool IsRestorable(Type type, const PayloadElement& element) {
  if (element.expires_at < WallTime()) return false;
  return type != Type::kSortedSet || !std::isnan(DecodeScore(element.value));
}

std::optional<Payload> ReadPayload(std::string_view body) {
  ByteReader reader(body);
  Payload payload{.type = TypeNamed(reader.Bytes())};
  const uint64_t count = reader.Varint();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    PayloadElement element{.name = reader.Bytes(), .value = reader.Bytes()};
    const uint64_t expiry = reader.Varint();
    if (expiry != 0) element.expires_at = WallTime(std::chrono::milliseconds(expiry));
    if (!IsRestorable(payload.type, element)) return std::nullopt;
    payload.elements.push_back(element);
  }
  const bool right = reader.AtEnd() && payload.type != Type::kNone && count > 0;
  return right ? std::optional(std::move(payload)) : std::nullopt;
}

void RunKeyDump(const Call& call) {
  if (call.key.type() == Type::kNone) return call.reply.Null();
  call.reply.Bulk(PayloadOf(CollectionOf(call.key)));
}

// `expires_at`: nullopt: as long as the bucket's values live.
void Restore(const Call& call, const Payload& payload, std::optional<WallTime> expires_at) {
  if (payload.type == Type::kString) {
    return call.key.SetString(std::string(payload.elements[0].value), expires_at);
  }
  std::string position = FirstPosition();
  for (const PayloadElement& element : payload.elements) {
    const bool listed = payload.type == Type::kList;
    call.key.Set(payload.type, listed ? position : element.name, std::string(element.value),
                 element.expires_at);
    if (listed) position = PositionAfter(position);
  }
  if (expires_at) call.key.Expire(*expires_at);
}

struct RestoreOptions {
  bool replaces = false;
  bool absolute = false;
};

// REPLACE, ABSTTL, and IDLETIME and FREQ, which are checked and forgotten; answers the error, and
// returns nothing.
std::optional<RestoreOptions> ReadRestoreOptions(const Call& call) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  RestoreOptions options;
  std::string_view access;  // the one of the last two that was given
  for (size_t at = 3; at < call.words.size(); ++at) {
    const std::string_view word = call.words[at];
    const bool idle = WordIs(word, "IDLETIME") && !WordIs(access, "FREQ");
    const bool frequency = WordIs(word, "FREQ") && !WordIs(access, "IDLETIME");
    if (WordIs(word, "REPLACE")) {
      options.replaces = true;
    } else if (WordIs(word, "ABSTTL")) {
      options.absolute = true;
    } else if ((idle || frequency) && at + 1 < call.words.size()) {
      access = word;
      const auto number = call.Integer(call.words[++at]);
      if (!number) return std::nullopt;
      if (idle && *number < 0) return fail("ERR Invalid IDLETIME value, must be >= 0");
      if (frequency && (*number < 0 || *number > 255)) {
        return fail("ERR Invalid FREQ value, must be >= 0 and <= 255");
      }
    } else {
      return fail(kSyntaxError);
    }
  }
  return options;
}

void RunRestore(const Call& call) {
  const auto options = ReadRestoreOptions(call);
  if (!options) return;
  if (!options->replaces && call.key.type() != Type::kNone) {
    return call.reply.Error("BUSYKEY Target key name already exists.");
  }
  const auto ttl_ms = call.Integer(call.words[1]);
  if (!ttl_ms) return;
  if (*ttl_ms < 0) return call.reply.Error("ERR Invalid TTL value, must be >= 0");
  const auto body = PayloadBody(call.words[2]);
  if (!body) return call.reply.Error("ERR DUMP payload version or checksum are wrong");
  const auto payload = ReadPayload(*body);
  if (!payload) return call.reply.Error("ERR Bad data format");
  std::optional<WallTime> expires_at;
  if (*ttl_ms != 0) {
    const WallTime origin = options->absolute ? WallTime() : call.key.now();
    const std::chrono::milliseconds left = kNoExpiry - origin;
    expires_at = origin + std::min(std::chrono::milliseconds(*ttl_ms), left);
  }
  call.reply.Status("OK");
  if (options->replaces) call.key.Overwrite();
  if (call.key.type() != Type::kNone) call.key.Clear();
  if (!expires_at || *expires_at > call.key.now()) Restore(call, *payload, expires_at);
}

// How many elements RESTORE makes of its payload at most.
uint64_t RestoredElements(std::span<const std::string_view> words) {
  const std::string_view payload = words.size() > 2 ? words[2] : std::string_view();
  const auto body = PayloadBody(payload);
  if (!body) return 0;
  ByteReader reader(*body);
  reader.Bytes();
  // Each takes some bytes, whatever the number says.
  return std::min<uint64_t>(reader.Varint(), payload.size());
}

}  // namespace

std::string PayloadOf(const Collection& collection) {
  std::string payload(kPayloadBegin);
  const Type type = collection.type;
  AppendBytes(&payload, NameOf(type));
  AppendVarint(&payload, collection.elements.size());
  for (const Collection::Element& element : collection.elements) {
    const bool expires = type == Type::kHash && element.expires_at != kNoExpiry;
    AppendBytes(&payload, element.name);
    AppendBytes(&payload, type == Type::kSortedSet ? EncodeScore(element.score) : element.value);
    AppendVarint(
        &payload,
        expires ? static_cast<uint64_t>(element.expires_at.time_since_epoch().count()) : 0);
  }
  AppendU64(&payload, Hash64(payload));
  return payload;
}

FieldsByExpiry ExpiringFieldsOf(std::span<const std::string_view> words) {
  FieldsByExpiry fields;
  const auto add = [&](std::string_view name, WallTime at) {
    if (at != kNoExpiry) fields[at].push_back(name);
  };
  if (words.size() < kLoadHeadWords) return fields;
  if (words[0] == "EDDY.LOAD" && TypeNamed(words[1]) == Type::kHash) {
    for (size_t i = kLoadHeadWords; i + 2 < words.size(); i += WordsOfElement(Type::kHash)) {
      if (const auto ms = ParseInteger(words[i + 2])) add(words[i], ExpiryOfLoad(*ms));
    }
  } else if (WordIs(words[0], "RESTORE")) {
    const auto payload = PayloadBody(words[2]).and_then(ReadPayload);
    if (!payload) return fields;
    for (const PayloadElement& element : payload->elements) add(element.name, element.expires_at);
  }
  return fields;
}

std::span<const Command> TransferCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"DUMP", 2, kReadOnly, kOneKey, Scope::kWhole, kNoGrowth, kNoEvent, RunKeyDump, "generic",
       "2.6.0", "Serialises a key for RESTORE, in Redis's format."},
      {"RESTORE", -4, kStore | kDangerous, kOneKey, Scope::kSize, Growth(true, RestoredElements),
       Event('g', "restore", kAlways), RunRestore, "generic", "2.6.0",
       "Creates a key from the output of DUMP on Redis or Eddy."},
  });
  return kCommands;
}

}  // namespace eddy::types
