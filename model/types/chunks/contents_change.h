// Keeps the contents of a record (model/types/contents.h) up to date by counting only the siblings
// that an edit drops and adds. Pure, and internal to model/types/.
#pragma once

#include <cstddef>
#include <span>

#include "base/time.h"
#include "model/record/excerpt.h"
#include "model/record/record.h"
#include "model/types/contents.h"

namespace eddy::types {

// An edit that has not been made yet. Borrows all three.
class ContentsChange {
 public:
  // `dropped`: places among the siblings that the excerpt has read, ascending.
  ContentsChange(const lattice::Excerpt& excerpt, std::span<const size_t> dropped,
                 std::span<const lattice::Sibling> added)
      : excerpt_(excerpt), dropped_(dropped), added_(added) {}

  // False: the edit may change how other siblings count, or it is cheaper to count all again.
  bool CountsApart() const;
  // Turns the contents before the edit into those after it. Requires CountsApart.
  void ApplyTo(WallTime now, Contents* contents) const;

 private:
  bool IsDropped(size_t place) const;
  // Whether one of the record's siblings with this field is at a place that `counts`.
  template <class Counts>
  bool HasField(const lattice::Sibling& sibling, Counts counts) const;
  // The greatest `value_of` the elements that stay. Requires that none exceeds `limit`.
  template <class Value, class ValueOf>
  Value GreatestLeft(Value limit, ValueOf value_of) const;

  const lattice::Excerpt& excerpt_;
  std::span<const size_t> dropped_;
  std::span<const lattice::Sibling> added_;
};

// Like Contents::Add, for siblings of the same record: it also moves the times and the last id.
void AddToRecordContents(const Contents& more, Contents* contents);

}  // namespace eddy::types
