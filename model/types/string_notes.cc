#include "model/types/string_notes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "model/types/contents.h"
#include "model/types/structures/blind_update.h"
#include "model/types/structures/number.h"

namespace eddy::types {

using lattice::Record;
using lattice::Sibling;

StringRank RankOf(const Record& record, const Sibling& string) {
  const Sibling* const next = &string == &record.siblings().back() ? nullptr : &string + 1;
  const bool is_derived = next != nullptr && next->field == kOriginNoteField &&
                          next->dot == lattice::Dot{string.dot.actor, string.dot.counter + 1};
  if (!is_derived) return {{string.timestamp, string.dot}, {}, string.dot};
  ByteReader reader(next->value);
  StringOrigin origin;
  origin.timestamp.value = reader.U64();
  origin.dot.actor.high = reader.U64();
  origin.dot.actor.low = reader.U64();
  origin.dot.counter = reader.Varint();
  return {reader.ok() ? origin : StringOrigin(), string.timestamp, string.dot};
}

const Sibling* WinningString(const Record& record) {
  const Sibling* winner = nullptr;
  for (const Sibling& sibling : record.siblings()) {
    if (!IsString(sibling)) continue;
    if (winner == nullptr || RankOf(record, sibling) > RankOf(record, *winner)) winner = &sibling;
  }
  return winner;
}

WallTime ExpiryOfString(const Record& record, const Sibling* string) {
  const std::string name = EncodeExpiryNote(string);
  std::optional<WallTime> changed;
  for (const Sibling& sibling : record.siblings()) {
    if (sibling.field == kExpiryNoteField && sibling.value == name) {
      changed = std::max(changed, std::optional(sibling.expires_at));
    }
  }
  if (changed) return *changed;
  return string == nullptr ? Sibling::kNever : ExpiryBesideSiblings(record, *string);
}

bool AddsTo(const Sibling& total, const StringOrigin& origin) {
  const std::string_view note = TailOfAmount(total.value);
  return note.empty() || origin.IsNone() || note == EncodeIncrementNote(origin);
}

std::string EncodeOriginNote(const StringOrigin& origin) {
  std::string note;
  if (origin.IsNone()) return note;
  AppendU64(&note, origin.timestamp.value);
  AppendU64(&note, origin.dot.actor.high);
  AppendU64(&note, origin.dot.actor.low);
  AppendVarint(&note, origin.dot.counter);
  return note;
}

std::string EncodeExpiryNote(const Sibling* string) {
  std::string note;
  if (string != nullptr) AppendU64(&note, StateOf(string->dot));
  return note;
}

std::string EncodeIncrementNote(const StringOrigin& origin) {
  std::string note(1, '\0');
  if (!origin.IsNone()) AppendU64(&note, StateOf(origin.dot));
  return note;
}

Timestamp TimestampAfterStrings(const Record& record, Timestamp now) {
  for (const Sibling& sibling : record.siblings()) {
    if (IsString(sibling)) now = std::max(now, Timestamp{sibling.timestamp.value + 1});
  }
  return now;
}

Record WithNotesApplied(const Record& record, bool last_writer_wins) {
  const Sibling* const winner = last_writer_wins ? WinningString(record) : nullptr;
  std::vector<Sibling> values;
  for (const Sibling& sibling : record.siblings()) {
    if (!IsString(sibling) || (last_writer_wins && &sibling != winner)) continue;
    values.emplace_back(sibling).expires_at = ExpiryOfString(record, &sibling);
    if (sibling.metadata.is_of_blind_update()) {
      values.back().metadata = sibling.metadata.WithBlindMark(false);
    }
  }
  return *Record::FromParts(record.context(), std::move(values));
}

}  // namespace eddy::types
