// The elements of a large collection that lie in several of its records
// (model/types/chunks/chunks.h), because replicas that were apart have each added them. Their parts
// stay where they are until a client writes or removes the element: a copy would survive a
// concurrent removal, and a dropped part would not. So the chunk index
// (model/types/chunks/chunk_book.h) remembers how to count each of them once. A memory only.
//
// Invariant: what it says of a name is true unless that name is `unchecked`. It holds no other
// doubled name.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "model/record/record.h"
#include "model/types/contents.h"
#include "model/types/structures/score_order.h"

namespace eddy::types {

class DoubledElements {
 public:
  using Names = std::set<std::string, std::less<>>;

  struct Element {
    TypeCounts surplus = {};  // by which the counts of its records are too high
    // The level of the one record in which a random draw may pick it; nullopt: it has expired.
    std::optional<unsigned> drawn_on = {};
    std::optional<double> score = {};  // of all parts together
    uint64_t own_state = 0;            // the sum of StateOfPart in the key's own record; 0: no part
  };

  // Differs after any change of the sibling, and once it has expired.
  static uint64_t StateOfPart(const lattice::Sibling& part, WallTime now);
  // Names are grouped by their chunk on the first level (BranchOf).
  static uint32_t BranchOfName(std::string_view name);
  // What the score order calls the doubled members of a branch. No chunk has this name.
  static std::string NameInOrder(uint32_t branch);

  bool empty() const { return branches_.empty(); }
  // Null: the element lies in one record at most.
  const Element* Find(std::string_view name) const;
  const TypeCounts& surplus() const { return surplus_; }
  // In order. Borrows the names.
  std::vector<Ranked> MembersOf(uint32_t branch) const;
  // About what it takes.
  size_t bytes() const { return bytes_; }

  // Names whose records have to be read, to find out whether and how they are doubled.
  const Names& unchecked() const { return unchecked_; }
  void Suspect(std::string_view name) { unchecked_.emplace(name); }
  // These suspect only names that are doubled: all, those that the chunk may hold, or those whose
  // parts in the key's own record have changed.
  void SuspectAll();
  void SuspectIn(const std::string& chunk);
  void SuspectChangedIn(const lattice::Record& own, WallTime now);

  // The result of a check; nullopt: it is not doubled.
  void Set(const std::string& name, const std::optional<Element>& element);
  // The chunks are empty.
  void Clear();
  // What was set since the last Keep is unchecked again; or it stays.
  void TakeBack();
  void Keep() { set_since_keep_.clear(); }

 private:
  using Branch = std::map<std::string, Element, std::less<>>;

  // True: it was doubled.
  bool Erase(const std::string& name);
  void Insert(const std::string& name, const Element& element);

  std::map<uint32_t, Branch> branches_;                      // none is empty
  std::map<std::string, uint64_t, std::less<>> own_states_;  // that are not 0
  TypeCounts surplus_;
  size_t bytes_ = 0;
  Names unchecked_;
  std::map<std::string, bool> set_since_keep_;  // and whether it has been doubled meanwhile
};

}  // namespace eddy::types
