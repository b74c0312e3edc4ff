// A key as a whole, of whatever type, to be put under another name: EDDY.DUMP shows it, and
// EDDY.LOAD makes one of what that has shown. EDDY.REVISION tells whether it has changed. So do
// EDDY.FINGERPRINT and EDDY.STATE, less exactly, which versions 0.2 and 0.1 use. Not for clients:
// doors make RENAME, COPY, WATCH and the like of them.
#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/types/chunks/chunks.h"
#include "model/types/list_position.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

constexpr int64_t kForEver = -1;

int64_t ExpiryMs(WallTime expires_at) {
  return expires_at == lattice::Sibling::kNever ? kForEver : expires_at.time_since_epoch().count();
}

WallTime ExpiryAt(int64_t ms) {
  return ms == kForEver ? lattice::Sibling::kNever : WallTime(std::chrono::milliseconds(ms));
}

// How many words an element takes: one of a sorted set has its score, one of a stream its value, a
// field of a hash that and its own expiry.
size_t WordsOfElement(Type type) {
  if (type == Type::kHash) return 3;
  return type == Type::kSortedSet || type == Type::kStream ? 2 : 1;
}

// type expires-ms element*
void WriteDump(Elements& key, ReplyWriter* reply) {
  const auto all = key.All();
  const bool pairs =
      key.type() == Type::kHash || key.type() == Type::kSortedSet || key.type() == Type::kStream;
  reply->Array(2 + all.size() * WordsOfElement(key.type()));
  reply->Status(NameOf(key.type()));
  reply->Integer(ExpiryMs(key.expires_at()));
  for (const Elements::Element* element : all) {
    if (pairs || key.type() == Type::kSet) reply->Bulk(element->name);
    if (key.type() == Type::kSortedSet) {
      reply->Bulk(FormatScore(element->score));
    } else if (key.type() != Type::kSet) {
      reply->Bulk(element->value);
    }
    if (key.type() == Type::kHash) {
      reply->Bulk(std::to_string(ExpiryMs(element->expires_at)));
    }
  }
}

void RunDump(const Call& call) { WriteDump(call.key, &call.reply); }

// Where words make no sense, as no dump has them, the key is gone in the end.
void RunLoad(const Call& call) {
  const auto expires_ms = call.Integer(call.words[2]);
  if (!expires_ms) return;
  const WallTime expires_at = ExpiryAt(*expires_ms);
  const std::string_view type = call.words[1];
  const auto elements = call.words.subspan(3);
  call.reply.Status("OK");
  call.key.Overwrite();
  if (call.key.type() != Type::kNone) call.key.Clear();
  std::string position = FirstPosition();
  for (size_t at = 0; at < elements.size(); ++at) {
    const std::string_view element = elements[at];
    const bool has_more = at + 1 < elements.size();
    if (type == NameOf(Type::kString)) {
      return call.key.SetString(std::string(element), expires_at);
    }
    if (type == NameOf(Type::kSet)) {
      call.key.Set(Type::kSet, element, {});
    } else if (type == NameOf(Type::kList)) {
      call.key.Set(Type::kList, position, std::string(element));
      position = PositionAfter(position);
    } else if (type == NameOf(Type::kHyperLogLog)) {
      call.key.Set(Type::kHyperLogLog, {}, std::string(element));
    } else if (type == NameOf(Type::kHash) && at + 2 < elements.size()) {
      const int64_t until = ParseInteger(elements[at + 2]).value_or(kForEver);
      call.key.Set(Type::kHash, element, std::string(elements[at + 1]), ExpiryAt(until));
      at += 2;
    } else if (type == NameOf(Type::kStream) && has_more) {
      call.key.Set(Type::kStream, element, std::string(elements[++at]));
    } else if (type == NameOf(Type::kSortedSet) && has_more) {
      const double score = ParseScore(elements[++at]).value_or(0);
      call.key.Set(Type::kSortedSet, element, EncodeScore(score));
    }
  }
  if (call.key.size() > 0) call.key.Expire(expires_at);
}

bool IsLargeCollection(const Elements& key) {
  return ChunkLevels(key.record().context()) > 0 && key.type() != Type::kNone &&
         key.type() != Type::kString;
}

void RunState(const Call& call) { call.reply.Bulk(std::to_string(call.key.state())); }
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
      Step("EDDY.STATE", 1, kReadOnly, Scope::kSize, kNoGrowth, kNoEvent, RunState),
  });
  return kCommands;
}

}  // namespace eddy::types
