// Finds the n-th element of a large hash, set or sorted set, for commands such as SPOP. It counts
// the elements of each block of neighbouring chunks (model/types/chunks/chunks.h), so that a search
// visits the chunks of one block instead of thousands. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "model/types/contents.h"

namespace eddy::types {

class ChunkRanks {
 public:
  // Counts the elements of this type.
  explicit ChunkRanks(Type type) : type_(type) {}

  Type type() const { return type_; }
  size_t bytes() const { return blocks_.capacity() * sizeof(Block); }

  // Call it for every change of a chunk. `before` is the last `after`, or zero for a new chunk.
  void Change(std::string_view chunk, const TypeCounts& before, const TypeCounts& after);

  struct Start {
    std::string chunk;           // the first of its block; it need not exist
    size_t elements_before = 0;  // in earlier blocks
  };
  // Of the block with the element that has `rank` others before it. Requires that there is one.
  Start StartOf(size_t rank) const;

 private:
  struct Block {
    std::string first_chunk;
    size_t elements = 0;
  };

  Type type_;
  std::vector<Block> blocks_;  // in order; none is empty
};

}  // namespace eddy::types
