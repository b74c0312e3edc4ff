// What the parts of ChunkedKey (model/types/chunks/chunked_key.h) tell siblings apart by.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "model/record/record.h"
#include "model/types/chunks/chunk_book.h"
#include "model/types/contents.h"

namespace eddy::types {

// Of the sibling that names the book by which the key was edited last.
inline constexpr std::string_view kBookField = "c";

// Follows the book's id in that sibling while the key may have elements of several types.
inline constexpr char kSeveralTypesMark = '*';

inline bool IsOfBook(const lattice::Sibling& sibling) { return sibling.field == kBookField; }

inline bool IsOfBookIn(const lattice::Sibling& sibling, uint8_t region) {
  return IsOfBook(sibling) && ChunkBook::RegionOf(sibling.value) == region;
}

inline std::vector<lattice::Dot> DotsOf(const lattice::Record& record) {
  std::vector<lattice::Dot> dots;
  dots.reserve(record.siblings().size());
  for (const lattice::Sibling& sibling : record.siblings()) dots.push_back(sibling.dot);
  return dots;
}

inline bool HasPosition(const lattice::Sibling& sibling) {
  return CollectionOf(sibling.field) == Type::kList;
}

inline bool HasName(const lattice::Sibling& sibling) {
  return CollectionOf(sibling.field) != Type::kNone && !HasPosition(sibling);
}

// Or its position.
inline std::string_view NameIn(const lattice::Sibling& sibling) {
  return std::string_view(sibling.field).substr(1);
}

// Of what a collection can be, the first that there is: that shows (model/types/elements.h).
inline Type ShownOf(const TypeCounts& counts) {
  for (const Type type : {Type::kHash, Type::kSet, Type::kSortedSet, Type::kList, Type::kStream}) {
    if (counts[type] > 0) return type;
  }
  return Type::kNone;
}

// As replicas that were apart may leave it.
inline bool HasSeveralTypes(const TypeCounts& counts) {
  return std::ranges::count_if(counts.counts, [](size_t count) { return count > 0; }) > 1;
}

}  // namespace eddy::types
