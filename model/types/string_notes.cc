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

namespace {

// What an increment or a change of expiry applies to.
struct NoteSubject {
  uint64_t state = 0;
  Timestamp horizon;

  static NoteSubject Decode(std::string_view encoded) {
    ByteReader reader(encoded);
    NoteSubject subject;
    if (!reader.AtEnd()) subject.state = reader.U64();
    if (!reader.AtEnd()) subject.horizon.value = reader.U64();
    return subject;
  }
  void AppendTo(std::string* note) const {
    if (state != 0 || horizon.value != 0) AppendU64(note, state);
    if (horizon.value != 0) AppendU64(note, horizon.value);
  }
};

uint64_t SubjectStateOf(const lattice::Dot& dot) { return dot.counter == 0 ? 0 : StateOf(dot); }

bool ExpiryNoteApplies(const Record& record, const Sibling& note, const Sibling* string) {
  const NoteSubject subject = NoteSubject::Decode(note.value);
  if (string == nullptr) return subject.state == 0;
  if (subject.state == StateOf(string->dot)) return true;
  // It restores no value that had expired by then.
  return subject.horizon > RankOf(record, *string).origin.timestamp &&
         !string->ExpiredAt(note.timestamp.wall());
}

}  // namespace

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
  std::optional<WallTime> changed;
  for (const Sibling& sibling : record.siblings()) {
    if (sibling.field == kExpiryNoteField && ExpiryNoteApplies(record, sibling, string)) {
      changed = std::max(changed, std::optional(sibling.expires_at));
    }
  }
  if (changed) return *changed;
  return string == nullptr ? Sibling::kNever : ExpiryBesideSiblings(record, *string);
}

bool AddsTo(const Sibling& total, const StringOrigin& origin) {
  return origin.IsNone() || OutlastsSet(total, origin.timestamp) ||
         NoteSubject::Decode(TailOfAmount(total.value).substr(1)).state == StateOf(origin.dot);
}

bool OutlastsSet(const Sibling& change, Timestamp set) {
  if (change.field == kExpiryNoteField) return NoteSubject::Decode(change.value).horizon > set;
  const std::string_view note = TailOfAmount(change.value);
  return note.empty() || NoteSubject::Decode(note.substr(1)).horizon > set;
}

std::string EncodeOriginNote(const StringOrigin& origin, Timestamp horizon) {
  std::string note;
  const Timestamp timestamp = std::max(origin.timestamp, horizon);
  if (origin.IsNone() && timestamp.value == 0) return note;
  AppendU64(&note, timestamp.value);
  AppendU64(&note, origin.dot.actor.high);
  AppendU64(&note, origin.dot.actor.low);
  AppendVarint(&note, origin.dot.counter);
  return note;
}

std::string EncodeExpiryNote(const Sibling* string, Timestamp horizon) {
  std::string note;
  NoteSubject{string == nullptr ? 0 : StateOf(string->dot), horizon}.AppendTo(&note);
  return note;
}

std::string EncodeIncrementNote(const StringOrigin& origin, Timestamp horizon) {
  std::string note(1, '\0');
  NoteSubject{SubjectStateOf(origin.dot), horizon}.AppendTo(&note);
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
