// The members of a sorted set that lies in many records (model/types/chunks/chunks.h), by score and
// name. Chunks go by the hash of a name, so without this each range would read all of them. A part
// of the key's book (model/types/chunks/chunk_book.h), and like that a memory only.
#pragma once

#include <compare>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::types {

struct Ranked {
  double score = 0;  // a number
  std::string_view name;

  friend auto operator<=>(const Ranked&, const Ranked&) = default;
};

class ScoreOrder {
 public:
  ScoreOrder();
  ~ScoreOrder();

  size_t size() const;
  // About what it takes.
  size_t bytes() const;
  // In logarithmic time; good until the next change. Requires rank < size().
  Ranked At(size_t rank) const;

  // This record holds just these members, which are in order.
  void Set(const std::string& chunk, const std::vector<Ranked>& members);
  // Of its members it has `after` in place of `before`; both are in order.
  void Replace(const std::string& chunk, const std::vector<Ranked>& before,
               const std::vector<Ranked>& after);
  // What was set since the last Keep is as it was; or it stays.
  void TakeBack();
  void Keep();

 private:
  struct Tree;
  std::unique_ptr<Tree> tree_;  // null until there is a member
};

// What a command has of such a set in place of its elements.
struct OrderedKey {
  const ScoreOrder& order;
  std::vector<std::string> removed = {};  // which whoever has run the command removes
};

}  // namespace eddy::types
