// Brings a run the chunks of large collections that its commands reach for, and turns what they
// changed back into edits of records. It owns the chunk indexes of the keys that this node leads.
// Part of the node, on its thread.
//
//   Open ──▶ commands run ── chunks are missing ──▶ Fetch ──▶ Take* ──▶ commands run again
//                 └──▶ ReadCleared ──▶ Take* ──▶ AppendChanges ──▶ Close
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/commands/chunks/chunk_books.h"
#include "node/features/commands/key_reader.h"
#include "node/features/commands/run.h"
#include "node/services.h"

namespace eddy::node {

class ChunkReader {
 public:
  ChunkReader(const Services& services, KeyReader* reader)
      : node_(services), reader_(*reader), indexes_(services.options.chunks) {}

  // Whether the key has chunks, or these edits give it some.
  bool IsLarge(const std::string& record, std::span<const EditQueue::Edit> edits = {}) const;
  // The second of these.
  bool Outgrows(std::string_view record, std::span<const EditQueue::Edit> edits) const;
  // The refusal of a run that needs so much of its collections. Nullopt: it fits.
  std::optional<Error> WhyTooFar(const types::ChunkedKey::Reached& reached) const;

  // Makes `key->large` of the key's own record and the chunks read so far, without any changes.
  void Open(OpContext& context, Run& run, Run::Key* key);
  // Gives the key the chunks that it lacks from this node's replica. False: not all of them.
  bool Guess(Run::Key* key, const LocalReader& read_local, storage::Tier tier) const;
  // Asks for chunks that the run's keys lack, or have guessed. False: there are none.
  bool Fetch(OpContext& context, Run& run);
  // Asks for the next chunks of collections that the run has ended without reading them, because a
  // tombstone must name what it removes. Also for those that it sweeps. False: none is left.
  bool ReadCleared(OpContext& context, Run& run);
  // True from both: the run waits for nothing more, and ChunkReads::error says whether it failed.
  bool Take(OpContext& context, Run& run, OpenedKey&& chunk);
  bool Take(OpContext& context, Run& run, ChunkPage&& page);

  // Moves out the tombstones that ReadCleared has brought.
  void AppendTombstones(Run& run, std::vector<RecordChange>* changes);
  // Moves out all changes of the run's large keys, those included.
  void AppendChanges(Run& run, std::vector<RecordChange>* changes);
  // After a run that has succeeded, and before Close: has the next chunks swept that a delete has
  // left (model/types/chunks/deleted_dots.h).
  static void ContinueSweeps(OpContext& context, const Run& run);
  // Returns the indexes that the run has borrowed, with its changes if they were written.
  void Close(MonotonicTime now, Run& run);
  // The key's chunks may differ from its index.
  void InvalidateIndex(const std::string& key) { indexes_.Doubt(key); }
  // As in ChunkBooks.
  void NoteChanged(std::string_view chunk_key) { indexes_.NoteChanged(chunk_key); }
  void NoteMissedWrites() { indexes_.NoteMissedWrites(); }
  // Only with a log does a command notice that a clearing has outdated the key's index.
  void NoteEndOfLog(std::string_view database) { indexes_.DoubtAllOf(database); }
  size_t order_bytes() const { return indexes_.order_bytes(); }

 private:
  // Sets LargeKey::to_read.
  void PlanReads(const OpContext& context, Run& run, const Run::Key& key) const;
  // Its part for a replicated log, which also sets LargeKey::clearing.
  void PlanClearing(const Run& run, const Run::Key& key) const;
  // Makes the tombstone of a chunk of LargeKey::to_read, which a store holds in `stored_bytes`.
  void TakeCleared(Run& run, LargeKey* large, const std::string& chunk, lattice::Record record,
                   size_t stored_bytes) const;
  // What the context of the key's own record gains with the run's write, of a delete or a sweep.
  lattice::CausalContext NotesOf(const Run& run, const Run::Key& key,
                                 std::span<const types::ChunkedKey::Edit> edits) const;
  bool RunsInSeveralRegions(const Run& run) const;
  size_t ChunksAtOnce() const;
  void ReadChunks(OpContext& context, Run& run, std::span<const std::string> keys);
  void BeginScan(OpContext& context, Run& run, const std::string& key, const std::string& from);
  // All reads have ended. False: that completed a page, and the next one is being read.
  bool EndReads(OpContext& context, Run& run);

  const Services node_;
  KeyReader& reader_;
  ChunkBooks indexes_;
};

}  // namespace eddy::node
