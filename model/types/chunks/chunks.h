// Where the elements of a large collection lie. A key is one record until that has as many elements
// as it may have; what comes then goes to chunks, records of their own beside it
// (storage/records/key.h):
//
//   elements of hashes   the first bits of their hash name a chunk on each level: one of 2^9, then
//   and sets             of 2^13. A new one goes to the first level that has room for it
//   of lists             64 neighbours share a chunk
//   of streams           entries fill one chunk after the other, each named by its first id
//   pending entries      likewise, in a series of chunks for each group
//   consumers            the hash of their group and name picks one of 64 chunks
//
// Sorted sets lie as sets do, and have their order in memory
// (model/types/structures/score_order.h).
//
// Only a client's write gives an element a new dot or another place, unless the key is
// linearizable. A lookup reads the key's own record and the element's chunk on each level. A
// record's context covers only its own elements, so each record is merged separately, and the
// collection is their union. The context of the key's own record stores the number of levels, as
// dots of a reserved actor, so that no merge, delete or overwrite can lower it
// (docs/internals/decisions/large-collections.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/limits.h"
#include "model/types/structures/stream_id.h"
#include "model/vector_clock/causal_context.h"

namespace eddy::types {

struct ChunkLimits {
  // From so many elements on a collection gets chunks, and a chunk on the first level is full with
  // as many; 0: it is one record, however large.
  uint32_t elements = 128;
  // From so many on a hash, set or sorted set takes no new ones: a chunk of the last level, which a
  // write stores whole, has 512 then.
  size_t named_max = size_t{1} << 22;
  // For the orders of all sorted sets at a node. One that needs it alone takes no new members.
  size_t order_bytes = size_t{64} << 20;
  // Of chunks that a node reads for one command or program, which it holds until that is written.
  size_t reach_bytes = size_t{64} << 20;
  // Pending entries may go to chunks, where version 0.1 would not see them.
  bool chunks_pending = true;
  // Consumers may move to chunks, where older versions would not see them.
  bool chunks_consumers = false;
  // The key is in a linearizable bucket, where the changes of its records are atomic.
  bool linearizable = false;
  // A trim removes whole chunks by their counts, which requires an exact index.
  bool trims_unread = false;
  // A database with a replicated log deletes more chunks than this without reading them.
  size_t deleted_directly_max = 16;
  // Emptying more of a collection in one batch would stall every replica for too long. The other
  // chunks are swept later, so many at a time (model/types/chunks/deleted_dots.h).
  size_t cleared_bytes_max = size_t{8} << 20;
  size_t swept_chunks_max = 128;
  // A key in a linearizable bucket takes no new elements once it has so many chunks: a delete names
  // each in one vote.
  size_t linearizable_chunks_max = size_t{1} << 16;
  // A command on very many elements works on so many at a time; 0: on all at once.
  size_t slice_elements = 0;

  // Either counts as full with so many bytes, too.
  size_t bytes() const { return size_t{512} * elements; }
  // The key's own record may exceed both limits by this factor before elements are moved out.
  static constexpr size_t kOversizeFactor = 3;
  // Of a read's reply, and of what a program adds.
  size_t bytes_in_memory_max() const { return std::max(reach_bytes, kRecordBytesMax); }
};

inline constexpr ActorId kChunksActor{.high = 0x6368756e6b730000, .low = 0};
inline constexpr unsigned kChunkLevelsMax = 2;

// Of a key's own record; 0: it has never had chunks.
inline unsigned ChunkLevels(const lattice::CausalContext& context) {
  return static_cast<unsigned>(context.LastOf(kChunksActor).last);
}
// What a context says of a key with so many levels.
lattice::CausalContext ContextOfLevels(unsigned levels);

// The names of chunks: the rest of a record key, behind its kind. `level`: from 1 on.
std::string ChunkOf(std::string_view element, unsigned level);
// Those of all these elements on so many levels, each once, in order.
std::vector<std::string> ChunksOfNames(std::span<const std::string_view> elements, unsigned levels);
// Of such a chunk; 0 for the key's own record, whose name is empty.
inline unsigned LevelOf(std::string_view chunk) {
  return chunk.empty() ? 0 : static_cast<uint8_t>(chunk.front());
}
// The number of the first level's chunk that has the same elements as this one, or more.
inline constexpr uint32_t kChunkBranches = 512;
uint32_t BranchOf(std::string_view chunk);
// The chunks on the other level that can hold the same elements; none for a list or a stream.
std::vector<std::string> RelativesOf(std::string_view chunk);
std::string ChunkOfPosition(std::string_view position);
// In the order of these names lists have theirs.
bool IsOfList(std::string_view chunk);

// The chunks of a stream form series, whose names start with the same bytes: one for the entries,
// and one for each group's pending entries. Two groups may share a series.
inline constexpr std::string_view kEntrySeries = "e";
std::string PendingSeries(std::string_view group);
// Empty: the chunk is no stream's.
std::string_view SeriesOf(std::string_view chunk);
// Of a chunk that begins with this entry; in the order of ids. No entry lies in a chunk behind it.
std::string ChunkFrom(std::string_view series, StreamId id);
inline bool IsOfStream(std::string_view chunk) { return !SeriesOf(chunk).empty(); }
bool IsOfPending(std::string_view chunk);
// Each chunk of consumers is a series by itself. `name`: a NameOfConsumer.
inline constexpr std::string_view kConsumerChunks = "c";
std::string ChunkOfConsumer(std::string_view name);
inline bool IsOfConsumers(std::string_view chunk) { return chunk.starts_with(kConsumerChunks); }

// Where a walk over a collection (HSCAN) goes on with this chunk, which is of a level; and the
// first chunk at or behind it. 0 is the beginning.
uint64_t CursorAt(std::string_view chunk);
std::string ChunkAt(uint64_t cursor);

}  // namespace eddy::types
