// Orders the concurrent values of a string so that a command never undoes a write that it has not
// seen (docs/internals/decisions/last-writer-wins.md). Pure.
//
// A plain SET ranks by its timestamp. A value that a command derives from the key, such as the
// result of APPEND or SET NX, ranks directly after its *origin*: the plain SET that it descends
// from, or nothing. Increments and changes of expiry belong to one value, and have no effect on
// another. Three kinds of notes record this:
//
//   note       where                                           contents
//   origin     field 'o', with the dot after the value's       timestamp(u64) actor
//                                                              counter(varint), or nothing
//   expiry     field 't'; its expiry replaces the value's      StateOf(the value's dot)(u64), or
//                                                              nothing if there is no value
//   increment  the tail of a running total                     0x00, then StateOf(the origin's
//              (model/types/structures/number.h)                          dot)(u64) or nothing
//
// A note whose value is gone means nothing, and the next write of the key drops it.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "base/hybrid_clock.h"
#include "base/time.h"
#include "model/record/record.h"

namespace eddy::types {

inline constexpr std::string_view kOriginNoteField = "o";
inline constexpr std::string_view kExpiryNoteField = "t";

inline bool IsNoteField(std::string_view field) {
  return field == kOriginNoteField || field == kExpiryNoteField;
}
// A value of a string, as opposed to an increment, a note or an element.
inline bool IsString(const lattice::Sibling& sibling) {
  return sibling.field.empty() && sibling.chain == 0;
}

// All zero: the value was derived from an absent key.
struct StringOrigin {
  Timestamp timestamp;
  lattice::Dot dot;

  bool IsNone() const { return dot.counter == 0; }
  friend auto operator<=>(const StringOrigin&, const StringOrigin&) = default;
};

// Readers get the value with the greatest rank.
struct StringRank {
  StringOrigin origin;   // of a plain SET: itself
  Timestamp derived_at;  // of a plain SET: zero
  lattice::Dot dot;

  bool IsDerived() const { return origin.dot != dot; }
  friend auto operator<=>(const StringRank&, const StringRank&) = default;
};

// In all of these, `string` points into the record's siblings. Where it is a pointer, null stands
// for a counter that has only increments.
StringRank RankOf(const lattice::Record& record, const lattice::Sibling& string);
// Expired values count too, so that a value does not return when the winner expires. Null: none.
const lattice::Sibling* WinningString(const lattice::Record& record);
// Of concurrent changes, the latest expiry counts.
WallTime ExpiryOfString(const lattice::Record& record, const lattice::Sibling* string);
// Whether a running total adds to a value of this origin. Only a plain SET discards increments.
bool AddsTo(const lattice::Sibling& total, const StringOrigin& origin);

std::string EncodeOriginNote(const StringOrigin& origin);
std::string EncodeExpiryNote(const lattice::Sibling* string);
std::string EncodeIncrementNote(const StringOrigin& origin);

// The timestamp for a new value of the key: `now`, unless the record holds a later value.
Timestamp TimestampAfterStrings(const lattice::Record& record, Timestamp now);

// For showing a record that has only strings and notes: its values with their current expiries. Not
// to be stored or joined.
lattice::Record WithNotesApplied(const lattice::Record& record, bool last_writer_wins);

}  // namespace eddy::types
