// Visits the elements of a list in order, from either end, without copying them. The list's own
// record may hold elements of any position, and each chunk holds a range of positions. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "model/record/record.h"
#include "model/types/chunks/chunked_fields.h"

namespace eddy::types {

// The order of a list's elements.
inline bool PrecedesInList(const lattice::Sibling& a, const lattice::Sibling& b) {
  // The number at the start of a position nearly always decides.
  ByteReader first(NameIn(a));
  ByteReader second(NameIn(b));
  const uint64_t of_a = first.BigEndian64();
  const uint64_t of_b = second.BigEndian64();
  if (of_a != of_b && first.ok() && second.ok()) return of_a < of_b;
  return std::tie(a.field, a.dot) < std::tie(b.field, b.dot);
}

// Borrows the records.
class ListWalk {
 public:
  ListWalk(const lattice::Record& own, bool from_right) : from_right_(from_right) {
    Load(own, &own_);
  }

  // Whether Next requires the next chunk first, if there is one.
  bool needs_chunk() const { return chunk_.empty(); }
  void AddChunk(const lattice::Record& chunk) { Load(chunk, &chunk_); }

  struct Step {
    const lattice::Sibling* element = nullptr;  // null: the list has ended
    bool is_in_chunk = false;                   // in the one that was added last
  };
  Step Next() {
    const bool is_in_chunk =
        !chunk_.empty() && (own_.empty() || ComesFirst(chunk_.back(), own_.back()));
    Stack& from = is_in_chunk ? chunk_ : own_;
    if (from.empty()) return {};
    const lattice::Sibling* const element = from.back();
    from.pop_back();
    return {element, is_in_chunk};
  }

 private:
  using Stack = std::vector<const lattice::Sibling*>;  // the next element is the last

  bool ComesFirst(const lattice::Sibling* a, const lattice::Sibling* b) const {
    return from_right_ ? PrecedesInList(*b, *a) : PrecedesInList(*a, *b);
  }

  void Load(const lattice::Record& record, Stack* stack) const {
    stack->reserve(record.siblings().size());
    for (const lattice::Sibling& sibling : record.siblings()) {
      if (HasPosition(sibling)) stack->push_back(&sibling);
    }
    const auto comes_later = [&](const auto* a, const auto* b) { return ComesFirst(b, a); };
    // Elements that were pushed to one end are in order already, or in the opposite one.
    if (stack->size() > 1 && ComesFirst(stack->front(), stack->back()))
      std::ranges::reverse(*stack);
    if (!std::ranges::is_sorted(*stack, comes_later)) std::ranges::sort(*stack, comes_later);
  }

  bool from_right_;
  Stack own_;
  Stack chunk_;
};

}  // namespace eddy::types
