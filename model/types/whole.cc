// A key as a whole, of whatever type, to be put under another name: EDDY.DUMP shows it, and
// EDDY.LOAD makes one of what that has shown. EDDY.REVISION tells whether it has changed. So does
// EDDY.FINGERPRINT, less exactly, which exports use. Not for clients:
// doors make RENAME, COPY, WATCH and the like of them.
#include "model/types/whole.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/types/chunks/chunks.h"
#include "model/types/run.h"
#include "model/types/structures/list_position.h"

namespace eddy::types {

namespace {

constexpr int64_t kForEver = -1;

int64_t ExpiryMs(WallTime expires_at) {
  return expires_at == lattice::Sibling::kNever ? kForEver : expires_at.time_since_epoch().count();
}

void WriteDump(Elements& key, ReplyWriter* reply) {
  const auto all = key.All();
  WriteDumpHead(key.type(), key.expires_at(), all.size(), reply);
  for (const Elements::Element* element : all) WriteDumpedElement(key.type(), *element, reply);
}

void RunDump(const Call& call) { WriteDump(call.key, &call.reply); }

// Where words make no sense, as no dump has them, the key is gone in the end.
void RunLoad(const Call& call) {
  const auto expires_ms = call.Integer(call.words[2]);
  if (!expires_ms) return;
  const WallTime expires_at = ExpiryOfLoad(*expires_ms);
  const Type type = TypeNamed(call.words[1]);
  const auto elements = call.words.subspan(kLoadHeadWords);
  call.reply.Status("OK");
  call.key.Overwrite();
  if (call.key.type() != Type::kNone) {
    call.key.Clear();
    if (elements.empty()) call.reply.AddEvent({'g', "del"});
  }
  if (type == Type::kString && !elements.empty()) {
    return call.key.SetString(std::string(elements.front()), expires_at);
  }
  std::string position = FirstPosition();
  LoadElements(type, elements, &position, &call.key);
  if (call.key.size() > 0) call.key.Expire(expires_at);
}

bool IsLargeCollection(const Elements& key) {
  return ChunkLevels(key.record().context()) > 0 && key.type() != Type::kNone &&
         key.type() != Type::kString;
}

void RunFingerprint(const Call& call) { call.reply.Bulk(std::to_string(call.key.fingerprint())); }

// Of what the key shows, so a program knows it before its changes have their dots. Null for a large
// collection, which would have to be read whole.
void RunDigestOfDump(const Call& call) {
  if (IsLargeCollection(call.key)) return call.reply.Null();
  std::string dump;
  ReplyWriter writer(&dump);
  WriteDump(call.key, &writer);
  call.reply.Bulk(std::to_string(Hash64(dump)));
}

// Unlike the fingerprint, it also changes with the expiry of a hash field, and with a write that
// was undone. The prefix keeps it from being taken for a fingerprint.
void RunRevision(const Call& call) {
  const lattice::Record& record = call.key.record();
  const Type type = call.key.type();
  std::string history;
  // The index of a large collection counts its changes. The context of a set or sorted set also
  // grows when a member is added again, which is no change.
  if (!IsLargeCollection(call.key) && type != Type::kSet && type != Type::kSortedSet) {
    record.context().AppendTo(&history);
    for (const lattice::Sibling& sibling : record.siblings()) {
      AppendU64(&history, static_cast<uint64_t>(ExpiryMs(sibling.expires_at)));
    }
    // A SET that has met a concurrent one raises its timestamp, and then wins with the same dot.
    const auto is_plain = [](const lattice::Sibling& each) { return each.field.empty(); };
    if (std::ranges::count_if(record.siblings(), is_plain) > 1) {
      for (const lattice::Sibling& sibling : record.siblings()) {
        if (is_plain(sibling)) AppendU64(&history, sibling.timestamp.value);
      }
    }
  }
  call.reply.Bulk("r" + std::to_string(Hash64(history, call.key.fingerprint())));
}

}  // namespace

size_t WordsOfElement(Type type) {
  if (type == Type::kHash) return 3;
  return type == Type::kSortedSet || type == Type::kStream ? 2 : 1;
}

void WriteDumpHead(Type type, WallTime expires_at, size_t elements, ReplyWriter* reply) {
  reply->Array(2 + elements * WordsOfElement(type));
  reply->Status(NameOf(type));
  reply->Integer(ExpiryMs(expires_at));
}

void WriteDumpedElement(Type type, const Elements::Element& element, ReplyWriter* reply) {
  if (WordsOfElement(type) > 1 || type == Type::kSet) reply->Bulk(element.name);
  if (type == Type::kSortedSet) {
    reply->Bulk(FormatScore(element.score));
  } else if (type != Type::kSet) {
    reply->Bulk(element.value);
  }
  if (type == Type::kHash) reply->Bulk(std::to_string(ExpiryMs(element.expires_at)));
}

WallTime ExpiryOfLoad(int64_t expires_ms) {
  return expires_ms == kForEver ? lattice::Sibling::kNever
                                : WallTime(std::chrono::milliseconds(expires_ms));
}

void LoadElements(Type type, std::span<const std::string_view> words, std::string* position,
                  Elements* key) {
  for (const size_t width = WordsOfElement(type); words.size() >= width;
       words = words.subspan(width)) {
    if (type == Type::kSet) {
      key->Set(type, words[0], {});
    } else if (type == Type::kList) {
      key->Set(type, *position, std::string(words[0]));
      *position = PositionAfter(*position);
    } else if (type == Type::kHyperLogLog) {
      key->Set(type, {}, std::string(words[0]));
    } else if (type == Type::kHash) {
      const int64_t until = ParseInteger(words[2]).value_or(kForEver);
      key->Set(type, words[0], std::string(words[1]), ExpiryOfLoad(until));
    } else if (type == Type::kStream) {
      key->Set(type, words[0], std::string(words[1]));
    } else if (type == Type::kSortedSet) {
      key->Set(type, words[0], EncodeScore(ParseScore(words[1]).value_or(0)));
    }
  }
}

std::span<const Command> WholeCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("EDDY.DIGEST", 1, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunDigestOfDump),
      Step("EDDY.DUMP", 1, kReadOnly, Scope::kWhole, kNoGrowth, kNoEvent, RunDump),
      Step("EDDY.FINGERPRINT", 1, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunFingerprint),
      Step("EDDY.LOAD", 3, kStore, Scope::kSize, kAddsElements, Event('g', "restore", kAlways),
           RunLoad),
      Step("EDDY.REVISION", 1, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunRevision),
  });
  return kCommands;
}

}  // namespace eddy::types
