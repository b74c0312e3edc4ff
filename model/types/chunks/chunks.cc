#include "model/types/chunks/chunks.h"

#include <algorithm>
#include <array>
#include <bit>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "model/types/structures/list_position.h"

namespace eddy::types {

namespace {

constexpr std::array<unsigned, kChunkLevelsMax> kBitsOfLevel = {9, 13};
// Before those of lists, which are the last.
constexpr char kPendingChunk = 'd';
constexpr size_t kPendingSeriesBytes = 4;
constexpr uint8_t kListChunk = 'l';
constexpr unsigned kChunkNumberBits = 32;

std::string NameOfChunk(uint8_t level, uint32_t number) {
  return {static_cast<char>(level), static_cast<char>(number >> 24),
          static_cast<char>(number >> 16), static_cast<char>(number >> 8),
          static_cast<char>(number)};
}

// Its length and its bytes without leading zeros, which sort as the numbers do.
void AppendShortNumber(std::string* out, uint64_t number) {
  const int bytes = (64 - std::countl_zero(number) + 7) / 8;
  AppendU8(out, static_cast<uint8_t>(bytes));
  for (int i = bytes - 1; i >= 0; --i) AppendU8(out, static_cast<uint8_t>(number >> (8 * i)));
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

std::vector<std::string> ChunksOfNames(std::span<const std::string_view> elements,
                                       unsigned levels) {
  std::vector<uint64_t> hashes(elements.size());
  std::ranges::transform(elements, hashes.begin(),
                         [](std::string_view name) { return Hash64(name); });
  std::ranges::sort(hashes);
  std::vector<std::string> chunks;
  for (unsigned level = 1; level <= levels; ++level) {
    uint32_t last = UINT32_MAX;
    for (const uint64_t hash : hashes) {
      const auto number = static_cast<uint32_t>(hash >> (64 - kBitsOfLevel[level - 1]));
      if (number != last) chunks.push_back(NameOfChunk(static_cast<uint8_t>(level), number));
      last = number;
    }
  }
  return chunks;
}

uint32_t BranchOf(std::string_view chunk) {
  static_assert(kChunkBranches == 1U << kBitsOfLevel[0]);
  ByteReader reader(chunk);
  const unsigned level = std::clamp<unsigned>(reader.U8(), 1, kChunkLevelsMax);
  return (reader.BigEndian32() >> (kBitsOfLevel[level - 1] - kBitsOfLevel[0])) % kChunkBranches;
}

std::vector<std::string> RelativesOf(std::string_view chunk) {
  static_assert(kChunkLevelsMax == 2);
  if (IsOfList(chunk) || IsOfStream(chunk)) return {};
  const uint32_t branch = BranchOf(chunk);
  if (chunk.front() != 1) return {NameOfChunk(1, branch)};
  constexpr uint32_t kChildren = 1U << (kBitsOfLevel[1] - kBitsOfLevel[0]);
  std::vector<std::string> children;
  for (uint32_t child = 0; child < kChildren; ++child) {
    children.push_back(NameOfChunk(2, branch * kChildren + child));
  }
  return children;
}

std::string ChunkOfPosition(std::string_view position) {
  std::string chunk;
  AppendU8(&chunk, kListChunk);
  AppendBigEndian64(&chunk, ByteReader(position).BigEndian64() / kPositionsPerChunk);
  return chunk;
}

bool IsOfList(std::string_view chunk) {
  return !chunk.empty() && static_cast<uint8_t>(chunk.front()) == kListChunk;
}

std::string PendingSeries(std::string_view group) {
  std::string series(1, kPendingChunk);
  AppendBigEndian64(&series, Hash64(group));
  series.resize(kPendingSeriesBytes);
  return series;
}

std::string ChunkOfConsumer(std::string_view name) {
  constexpr unsigned kConsumerChunkBits = 6;
  return NameOfChunk(static_cast<uint8_t>(kConsumerChunks.front()),
                     static_cast<uint32_t>(Hash64(name) >> (64 - kConsumerChunkBits)));
}

std::string_view SeriesOf(std::string_view chunk) {
  if (IsOfConsumers(chunk)) return chunk;
  if (IsOfPending(chunk)) return chunk.substr(0, kPendingSeriesBytes);
  return chunk.starts_with(kEntrySeries) ? kEntrySeries : std::string_view();
}

std::string ChunkFrom(std::string_view series, StreamId id) {
  std::string chunk(series);
  if (series == kEntrySeries) {
    AppendBigEndian64(&chunk, id.ms);
    // A name has room for seven bytes more.
    AppendBigEndian64(&chunk, std::min(id.sequence, UINT64_MAX >> 8) << 8);
  } else {
    AppendShortNumber(&chunk, id.ms);
    AppendShortNumber(&chunk, id.sequence);
  }
  if (chunk.size() > kChunkNameBytesMax) chunk.resize(kChunkNameBytesMax);
  return chunk;
}

bool IsOfPending(std::string_view chunk) { return chunk.starts_with(kPendingChunk); }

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
