#include "model/types/chunks/chunks.h"

#include <algorithm>
#include <array>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::types {

namespace {

constexpr std::array<unsigned, kChunkLevelsMax> kBitsOfLevel = {9, 13};
constexpr uint8_t kStreamChunk = 'e';
constexpr uint8_t kListChunk = 'l';
constexpr unsigned kPositionBits = 6;
constexpr unsigned kChunkNumberBits = 32;

std::string NameOfChunk(uint8_t level, uint32_t number) {
  std::string chunk;
  AppendU8(&chunk, level);
  AppendBigEndian32(&chunk, number);
  return chunk;
}

}  // namespace

lattice::CausalContext ContextOfLevels(unsigned levels) {
  lattice::CausalContext context;
  if (levels > 0) context.Add({kChunksActor, 0, levels});
  return context;
}

std::string ChunkOf(std::string_view element, unsigned level) {
  return NameOfChunk(static_cast<uint8_t>(level),
                     static_cast<uint32_t>(Hash64(element) >> (64 - kBitsOfLevel[level - 1])));
}

std::string ChunkOfPosition(std::string_view position) {
  std::string chunk;
  AppendU8(&chunk, kListChunk);
  AppendBigEndian64(&chunk, ByteReader(position).BigEndian64() >> kPositionBits);
  return chunk;
}

bool IsOfList(std::string_view chunk) {
  return !chunk.empty() && static_cast<uint8_t>(chunk.front()) == kListChunk;
}

std::string ChunkFrom(StreamId id) {
  std::string chunk;
  AppendU8(&chunk, kStreamChunk);
  AppendBigEndian64(&chunk, id.ms);
  // A name has room for seven bytes more.
  AppendBigEndian64(&chunk, std::min(id.sequence, UINT64_MAX >> 8) << 8);
  chunk.pop_back();
  return chunk;
}

bool IsOfStream(std::string_view chunk) { return chunk.starts_with(kStreamChunk); }

uint64_t CursorAt(std::string_view chunk) {
  ByteReader reader(chunk);
  const uint64_t level = reader.U8();
  return (level << kChunkNumberBits | reader.BigEndian32()) + 1;
}

std::string ChunkAt(uint64_t cursor) {
  if (cursor == 0) return {};
  const uint64_t at = cursor - 1;
  const uint64_t level = at >> kChunkNumberBits;
  // Behind all of them.
  if (level >= kListChunk) return NameOfChunk(kListChunk, 0);
  return NameOfChunk(static_cast<uint8_t>(level), static_cast<uint32_t>(at));
}

}  // namespace eddy::types
