#include "model/types/chunks/chunk_ranks.h"

#include <algorithm>

#include "base/check.h"

namespace eddy::types {

namespace {

// The chunks of a hash or set have names of five bytes, so sixteen of them share a block. The
// blocks are in the order of their chunks, whatever the names.
std::string FirstChunkOfBlock(std::string_view chunk) {
  constexpr size_t kNameBytes = 5;
  std::string first(chunk.substr(0, kNameBytes));
  if (first.size() == kNameBytes) first.back() = static_cast<char>(first.back() & 0xf0);
  return first;
}

}  // namespace

void ChunkRanks::Change(std::string_view chunk, const TypeCounts& before, const TypeCounts& after) {
  if (before[type_] == after[type_]) return;
  const std::string first = FirstChunkOfBlock(chunk);
  auto block = std::ranges::lower_bound(blocks_, first, {}, &Block::first_chunk);
  if (block == blocks_.end() || block->first_chunk != first) {
    block = blocks_.insert(block, {.first_chunk = first});
  }
  block->elements = block->elements + after[type_] - before[type_];
  if (block->elements == 0) blocks_.erase(block);
}

ChunkRanks::Start ChunkRanks::StartOf(size_t rank) const {
  size_t before = 0;
  auto block = blocks_.begin();
  for (; block != blocks_.end() && before + block->elements <= rank; ++block) {
    before += block->elements;
  }
  CHECK(block != blocks_.end());
  return {.chunk = block->first_chunk, .elements_before = before};
}

}  // namespace eddy::types
