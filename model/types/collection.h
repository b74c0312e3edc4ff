// A hash, a set, a sorted set or a list as a value of its own, apart from any record: what a page
// or an export shows of a key, and what a record can be made of again.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/hybrid_clock.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/types/elements.h"

namespace eddy::types {

struct Collection {
  struct Element {
    std::string name = {};                           // of a list: empty
    std::string value = {};                          // of a hash or a list
    double score = 0;                                // of a sorted set
    WallTime expires_at = lattice::Sibling::kNever;  // of a hash

    friend bool operator==(const Element&, const Element&) = default;
  };

  Type type = Type::kNone;  // kNone: this is no collection
  // A sorted set's by score; a list's in its order; others about as they came.
  std::vector<Element> elements = {};

  uint64_t bytes() const;
  friend bool operator==(const Collection&, const Collection&) = default;
};

// Whether siblings are parts of one value, which Elements reads, and not each a value of its own.
// Values of their own may have notes (model/types/string_notes.h).
bool HasParts(const lattice::Record& record);

// Requires that the key has a collection.
Collection CollectionOf(const Elements& key);
// The siblings of a record that holds this alone, in the order of their dots, which mean nothing.
std::vector<lattice::Sibling> SiblingsOf(const Collection& collection, WallTime expires_at,
                                         Timestamp written_at);

}  // namespace eddy::types
