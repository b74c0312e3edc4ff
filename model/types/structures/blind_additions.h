// Blind additions: elements that were added to a collection without a read quorum of its primary
// replicas, so that their writer could not know the key's type or expiry. Such an element is a
// sibling in the key's own record whose field has its type's tag in capitals, such as 'S' member
// (model/types/elements.h). It is written without the key's expiry field, and replaces only other
// blind siblings. So it cannot change, hide or revive anything that its writer has not seen.
//
//   the key holds                                 a blind addition
//   a collection of the same type                 is one of its elements, and expires with it
//   another type                                  is dropped
//   something that expired after the addition     has expired with it
//   nothing, or what had expired before           begins a new collection: the BlindCollection
//
// A blind sibling's own expiry is the bucket's ttl. It counts only while no ordinary write has
// given the key an expiry field. The next ordinary write removes the dropped additions.
//
// An ordinary SADD on an absent key writes a type and an expiry, so after the merge it could turn a
// list into a set, or make an expired session live for ever. Refusing it would break Dynamo's
// promise. Readers decide the fate of a blind element from the merged record alone, so the merge
// stays a plain join. Timestamps replace causality in the table above, because a blind write has
// seen nothing.
//
// The element lies in the key's own record, because fallback nodes cannot count the chunks of a
// large collection. The key leader turns it into an ordinary element before its next command, so
// the chunk index and the score order need not know of it. Two leaders can do that at once. It
// therefore keeps its record and its dot, however large that record is, because a copy with a new
// dot would survive the other leader's removal. It also stays if a later value hides it, because
// the other leader may remove just that value.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "base/time.h"
#include "model/record/record.h"

namespace eddy::types {

inline bool IsBlindField(std::string_view field) {
  const char tag = field.empty() ? '\0' : field.front();
  return tag == 'H' || tag == 'S' || tag == 'Z' || tag == 'P';
}
inline bool IsBlind(const lattice::Sibling& sibling) { return IsBlindField(sibling.field); }

// The tag of the ordinary elements of the same type. Requires a blind sibling.
inline char OrdinaryTagOf(const lattice::Sibling& blind) {
  return static_cast<char>(blind.field.front() - 'A' + 'a');
}
// Requires an element of a hash, set, sorted set or HyperLogLog.
inline void MakeBlind(lattice::Sibling* element) {
  element->field.front() = static_cast<char>(element->field.front() - 'a' + 'A');
}

// Makes ordinary elements of the blind siblings with these dots, in the key's own record. They keep
// their dots, and a join prefers the ordinary form. So two leaders that confirm one addition make
// one sibling, which a removal by either ends. Skips any dot that is no blind sibling.
void ConfirmInPlace(std::span<const lattice::Dot> dots, lattice::Record* record);

// Whether the record says nothing about the key but that somebody has added to it.
inline bool HasOnlyBlindAdditions(const lattice::Record& record) {
  return !record.siblings().empty() && std::ranges::all_of(record.siblings(), IsBlind);
}

// The collection that blind additions form in a record which shows no ordinary value.
class BlindCollection {
 public:
  BlindCollection(const lattice::Record& record, WallTime now);

  // The ordinary tag of its type, which the earliest addition decides; '\0': there is none.
  char tag() const { return tag_; }
  WallTime expires_at() const { return expires_at_; }
  // Whether an ordinary write has given the key an expiry field that still holds.
  bool is_confirmed() const { return is_confirmed_; }
  // Whether the sibling is a part of one of its elements.
  bool Includes(const lattice::Sibling& sibling) const;

 private:
  bool Counts(const lattice::Sibling& blind) const;

  WallTime now_;
  WallTime value_ended_at_ = WallTime::min();   // the last ordinary value
  WallTime fields_ended_at_ = WallTime::min();  // the last field of an ordinary hash
  bool has_expired_ = false;                    // by its expiry field
  bool is_confirmed_ = false;
  char tag_ = '\0';
  WallTime expires_at_ = WallTime::min();
};

}  // namespace eddy::types
