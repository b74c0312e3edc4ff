// The changes of a linearizable collection's chunks that may not be stored in those chunks yet. The
// log is a sibling of the key's own record, so the vote on that record decides them too:
//
//   what a chunk holds = what a majority stores of it, joined with its entry in the log
//
// An entry is a record that holds the added elements, and whose context also covers the removed
// ones. Joining it twice, or late, changes nothing. Only a log that a majority has voted for is
// written to the chunks, so they are ordinary records that never hold an undecided change
// (docs/internals/decisions/linearizable-buckets.md). Pure.
//
//   log = (chunk-name(bytes) record(bytes))*         in the order of the names
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "model/record/record.h"
#include "model/vector_clock/dot.h"

namespace eddy::storage {

inline constexpr std::string_view kChunkLogField = "w";

// A linearizable collection with chunks gets a new random version with each change. That is the id
// of its chunk index (model/types/chunks/chunk_book.h), which is shorter in other buckets.
inline constexpr size_t kChunksVersionBytes = 16;

// Writes the version and the log during a restore, so that the key's context shows whether a client
// has changed it since.
inline constexpr ActorId kRestoreActor{.high = 0x726573746f726500, .low = 0};

class ChunkLog {
 public:
  using Entries = std::map<std::string, std::string, std::less<>>;  // encoded records, by chunk

  // Removes the log from a key's own record. kCorruption if it is malformed.
  [[nodiscard]] static Result<ChunkLog> TakeFrom(lattice::Record* root);
  std::string Encode() const;

  // Of the sibling that it was taken from; nullopt: there was none.
  const std::optional<lattice::Dot>& dot() const { return dot_; }
  const Entries& entries() const { return entries_; }
  bool empty() const { return entries_.empty(); }
  size_t bytes() const { return bytes_; }

  // What the chunk holds, given what is stored. Both are encoded.
  [[nodiscard]] Result<std::string> Apply(std::string_view chunk, std::string stored) const;

  // Joins `change` into the chunk's entry.
  void Add(const std::string& chunk, lattice::Record change);
  // Adds the difference between two states of a chunk. Requires that `after` includes `before`.
  void AddDifference(const std::string& chunk, const lattice::Record& before,
                     const lattice::Record& after);

 private:
  lattice::Record EntryOf(std::string_view chunk) const;
  void Set(const std::string& chunk, std::string encoded);

  std::optional<lattice::Dot> dot_;
  Entries entries_;
  size_t bytes_ = 0;
};

// These take the encoded record of a key, voted (storage/features/voted/voted.h) or not.

// Borrowed. Empty: the key has no version, and then none of its chunks holds an element.
std::string_view ChunksVersionIn(std::string_view encoded);
// Whether it has a version or a log. Commands cannot run on such a record by itself.
bool HasVotedChunks(std::string_view encoded);

// Whether `after` holds a value that `before` has not seen, in the record or in its log. The
// version and the log itself do not count, because removals change them too.
bool HasUnseenElements(std::string_view after, std::string_view before);

}  // namespace eddy::storage
