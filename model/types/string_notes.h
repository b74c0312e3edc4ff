// Orders the concurrent values of a string, so that a command does not undo a plain SET that was in
// flight, and an older SET does not erase the command
// (docs/internals/decisions/last-writer-wins.md). Pure.
//
// A plain SET ranks by its timestamp. A value that a command derives from the key, such as the
// result of APPEND or SET NX, ranks directly after its *origin*: the plain SET that it descends
// from, or nothing. Increments and changes of expiry belong to one value. Each of these changes
// also has a *horizon* (EditTerms::outranks_before): it prevails over the values that rank before
// that time, although it has not seen them. Three kinds of notes record this:
//
//   note       where                                           contents
//   origin     field 'o', with the dot after the value's       the later of the origin's timestamp
//                                                              and the horizon(u64), actor,
//                                                              counter(varint); or nothing
//   expiry     field 't'; its expiry replaces the value's      subject
//   increment  the tail of a running total                     0x00 subject
//              (model/types/structures/number.h)
//
//   subject = [state(u64) [horizon(u64)]]      StateOf the dot of the value, or for an increment of
//                                              its origin; zero or absent if there is none
//
// Notes from before format 21 have no horizon. The next write of the key drops a note that means
// nothing any more.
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

struct StringOrigin {
  Timestamp timestamp;
  lattice::Dot dot;  // zero: the value was derived from an absent key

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
// Whether a running total or an expiry note applies to an unseen plain SET with this timestamp.
bool OutlastsSet(const lattice::Sibling& change, Timestamp set);

std::string EncodeOriginNote(const StringOrigin& origin, Timestamp horizon = {});
std::string EncodeExpiryNote(const lattice::Sibling* string, Timestamp horizon = {});
std::string EncodeIncrementNote(const StringOrigin& origin, Timestamp horizon = {});

// The timestamp for a new value of the key: `now`, unless the record holds a later value.
Timestamp TimestampAfterStrings(const lattice::Record& record, Timestamp now);

// For showing a record that has only strings and notes: its values with their current expiries. Not
// to be stored or joined.
lattice::Record WithNotesApplied(const lattice::Record& record, bool last_writer_wins);

}  // namespace eddy::types
