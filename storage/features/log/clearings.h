// The deletes of a replicated log that have taken effect, but have not reached the records yet. A
// clearing says that records in its range are deleted unless they have at least its generation. A
// record's generation is the counter of kGenerationActor in its context, so joins only raise it.
// Pure.
//
//   clearings = (generation(varint) first(bytes) last(bytes))*       oldest first
//
// A tombstone must name the values that it removes, so FLUSHDB would have to read every key, and
// DEL every chunk. That is too much for one entry of a log. A clearing's range is the database, or
// consecutive chunks of one key. Because the generation lies in the context, record formats, repair
// and transfers need not know of it.
//
//   - The executor reads a deleted record as its tombstone. All clients, exports and change feeds
//     read through it. Only key listings and backups apply clearings themselves.
//   - A write adds the generation, and is logged whole. It first reads even a chunk that the index
//     calls empty, or the old values would get the new generation.
//   - A flush begins a new term, so commands that have read their keys before it read them again.
//   - A key that is flushed during its restore stays deleted. Each later write of its lease clears
//     its chunks. If the restore dies, the next command or the reaper does.
//   - The leader replaces a clearing by tombstones (node/features/log/clearing_sweeps.h).
//
// Up to 16 chunks are deleted directly, in one entry. So are more if the row has 8 KiB of
// clearings, if the database has a size limit, or if LTRIM removes many at both ends.
//
// The census and chunk summaries ignore generations, which keeps them out of the store. During a
// sweep, DBSIZE therefore lists the keys, nothing is evicted, and an index is built from whole
// chunks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "model/record/record.h"

namespace eddy::storage {

struct Clearing {
  uint64_t generation = 0;
  // Encoded keys of two chunks of one collection, both included. Empty: the whole database.
  std::string first = {};
  std::string last = {};
  uint64_t entry = 0;  // the number of its log entry, which only the leader that made it knows

  bool is_flush() const { return first.empty(); }
  bool Covers(std::string_view key) const { return is_flush() || (first <= key && key <= last); }
  // Whether the encoded record holds something that this clearing has deleted.
  bool Deletes(std::string_view key, std::string_view record) const;
};

// Of one database. All keys and records are encoded.
class Clearings {
 public:
  [[nodiscard]] static Result<Clearings> Decode(std::string_view encoded);
  // Leaves out those of later entries.
  std::string Encode(uint64_t last_entry) const;

  bool empty() const { return open_.empty(); }
  // Requires one.
  const Clearing& oldest() const { return open_.front(); }
  // Whether chunks have to be deleted directly, because every vote carries all clearings.
  bool is_full() const;
  // Of the last flush; 0: none is open.
  uint64_t flush_generation() const;
  bool CoverChunksOf(std::string_view key) const;

  // Requires a generation above all earlier ones of the database.
  void Add(Clearing clearing);
  // The entries up to this one are decided, so their flushes replace all older clearings.
  void Decided(uint64_t entry);
  void Remove(uint64_t generation);

  // Replaces a deleted record by its tombstone. An absent one would not do, because a write has to
  // name the values that it replaces.
  void Apply(std::string_view key, std::string* record) const;
  // Gives a record that is being written the generation that it needs. False: it had that already.
  // Requires that the write builds on the result of Apply, or deleted values come back.
  bool Stamp(std::string_view key, std::string* record) const;

 private:
  // The newest that covers the key, or null.
  const Clearing* Find(std::string_view key) const;

  std::vector<Clearing> open_;  // by generation
};

// For a record that leaves its database, where its generation could outlive a later clearing.
lattice::Record WithoutGeneration(lattice::Record record);

}  // namespace eddy::storage
