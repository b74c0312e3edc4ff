// What OBJECT and MEMORY tell of a key.
#include <algorithm>
#include <array>
#include <chrono>

#include "model/types/run.h"

namespace eddy::types {

namespace {

// The limits that Redis has by default for its smaller encodings.
constexpr size_t kPackedFieldsMax = 512;
constexpr size_t kPackedMembersMax = 128;
constexpr size_t kPackedBytesMax = 64;
constexpr size_t kPackedListBytesMax = 8192;
constexpr size_t kIntegersMax = 512;
constexpr size_t kEmbeddedBytesMax = 44;

bool IsPacked(const Elements& key) {
  return !key.has_more() &&
         key.size() <= (key.type() == Type::kHash ? kPackedFieldsMax : kPackedMembersMax) &&
         std::ranges::all_of(key.All(), [](const Elements::Element* element) {
           return element->name.size() <= kPackedBytesMax &&
                  element->value.size() <= kPackedBytesMax;
         });
}

bool HasIntegers(const Elements& key) {
  return !key.has_more() && key.size() <= kIntegersMax &&
         std::ranges::all_of(key.All(), [](const Elements::Element* element) {
           return ParseInteger(element->name).has_value();
         });
}

// Eddy has one way to keep any of them. Programs ask whether Redis would call a key small.
std::string_view EncodingOf(const Elements& key) {
  switch (key.type()) {
    case Type::kString:
      if (ParseInteger(key.text())) return "int";
      return key.text().size() <= kEmbeddedBytesMax ? "embstr" : "raw";
    case Type::kHash:
      return IsPacked(key) ? "listpack" : "hashtable";
    case Type::kSet:
      if (HasIntegers(key)) return "intset";
      return IsPacked(key) ? "listpack" : "hashtable";
    case Type::kSortedSet:
      return IsPacked(key) ? "listpack" : "skiplist";
    case Type::kList: {
      if (key.has_more()) return "quicklist";
      size_t bytes = 0;
      for (const Elements::Element* element : key.All()) bytes += element->value.size();
      return bytes <= kPackedListBytesMax ? "listpack" : "quicklist";
    }
    case Type::kStream:
      return "stream";
    case Type::kHyperLogLog:
    case Type::kNone:
      break;
  }
  return "raw";
}

bool Exists(const Call& call) {
  if (call.key.type() != Type::kNone) return true;
  call.reply.Null();
  return false;
}

void RunObjectEncoding(const Call& call) {
  if (Exists(call)) call.reply.Bulk(EncodingOf(call.key));
}

void RunObjectFreq(const Call& call) {
  if (!Exists(call)) return;
  call.reply.Error(
      "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
      "that when switching between policies at runtime LRU and LFU data will take some time to "
      "adjust.");
}

void RunObjectIdleTime(const Call& call) {
  if (!Exists(call)) return;
  const auto idle =
      std::chrono::duration_cast<std::chrono::seconds>(call.key.now() - call.key.written_at());
  // Another node's clock may be ahead.
  call.reply.Integer(std::max<int64_t>(idle.count(), 0));
}

void RunObjectRefCount(const Call& call) {
  if (Exists(call)) call.reply.Integer(1);
}

void RunMemoryUsage(const Call& call) {
  const bool samples = call.words.size() == 3 && WordIs(call.words[1], "SAMPLES");
  if (call.words.size() > 1 && !samples) return call.SyntaxError();
  if (samples) {
    const auto count = call.Integer(call.words[2]);
    if (!count) return;
    if (*count < 0) return call.SyntaxError();
  }
  if (Exists(call)) call.reply.Integer(static_cast<int64_t>(call.key.bytes()));
}

}  // namespace

std::span<const Command> TraitCommands() {
  using enum Command::Flag;
  static constexpr auto kCommands = std::to_array<Command>({
      {"MEMORY|USAGE", -3, kReadOnly, kKeySecond, Scope::kSize, kNoGrowth, kNoEvent, RunMemoryUsage,
       "server", "4.0.0", "Estimates the bytes that a key takes on each replica."},
      {"OBJECT|ENCODING", 3, kReadOnly, kKeySecond, Scope::kTraits, kNoGrowth, kNoEvent,
       RunObjectEncoding, "generic", "2.2.3",
       "Returns the encoding that Redis would use for the value."},
      {"OBJECT|FREQ", 3, kReadOnly, kKeySecond, Scope::kSize, kNoGrowth, kNoEvent, RunObjectFreq,
       "generic", "4.0.0", "Returns an error, because Eddy does not track access frequency."},
      {"OBJECT|IDLETIME", 3, kReadOnly, kKeySecond, Scope::kSize, kNoGrowth, kNoEvent,
       RunObjectIdleTime, "generic", "2.2.3",
       "Returns the seconds since the key was last written."},
      {"OBJECT|REFCOUNT", 3, kReadOnly, kKeySecond, Scope::kSize, kNoGrowth, kNoEvent,
       RunObjectRefCount, "generic", "2.2.3", "Returns 1 for an existing key."},
  });
  return kCommands;
}

}  // namespace eddy::types
