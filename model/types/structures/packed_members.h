// The members of a sorted set in little memory, for model/types/structures/score_order.h. The
// members of one chunk share one buffer, so that they can be listed without a search. A tree of
// 16-byte entries, which point into those buffers, has the order of all. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "model/types/structures/counted_tree.h"
#include "model/types/structures/score_order.h"

namespace eddy::types {

class PackedMembers {
 public:
  size_t size() const { return tree_.size(); }
  size_t bytes() const;
  size_t CountBelow(double score) const;
  bool Holds(const std::string& chunk) const { return numbers_.contains(chunk); }

  // The names from both are valid until the next change.
  Ranked At(size_t rank) const;
  // In no order.
  std::vector<Ranked> Of(const std::string& chunk) const;

  // Two chunks may hold the same member. Requires scores that are numbers.
  void Add(const std::string& chunk, std::span<const Ranked> members);
  // Removes the chunk's member of that name, and returns its score; nullopt: there is none.
  // `member.score` only speeds up the search.
  std::optional<double> Remove(const std::string& chunk, const Ranked& member);
  void RemoveAllOf(const std::string& chunk);

 private:
  struct Entry {
    double score = 0;
    uint32_t buffer = 0;
    uint32_t offset = 0;
  };
  struct Buffer {
    // Each member is score(u64) name(bytes). A removed one leaves a hole with the score NaN, which
    // the next name of that length fills.
    std::string cells;
    std::vector<uint32_t> holes;  // offsets
    size_t hole_bytes = 0;
  };

  auto IsBefore(const Ranked& member, uint32_t buffer) const;
  std::optional<size_t> RankOf(const Ranked& member, uint32_t buffer) const;
  uint32_t NumberFor(const std::string& chunk);
  // Returns the member's offset.
  static uint32_t Store(const Ranked& member, Buffer* buffer);

  CountedTree<Entry> tree_;
  std::vector<Buffer> buffers_;
  std::vector<uint32_t> unused_buffers_;
  std::unordered_map<std::string, uint32_t> numbers_;  // lookup only
  size_t cell_bytes_ = 0;                              // allocated
};

}  // namespace eddy::types
