// What a delete has removed from the chunks of a large collection (model/types/chunks/chunks.h):
// for each actor, all dots up to the last one that the delete has seen. Emptying very many chunks
// takes several batches, so the first one notes this in the key's own record, and that decides the
// delete. Readers then leave these dots out of every chunk, until the region's leader has swept
// them away and has noted that too. A plain value.
//
// An actor's counters only grow, so no later write is covered, whatever the clocks say. Nor is an
// addition on the other side of a partition, unless the delete has seen a later write of the same
// node.
//
// Both notes are intervals in the record's context (docs/reference/disk-formats.md). So they merge
// by union, and outlast every write that replaces the record's siblings.
#pragma once

#include <cstdint>
#include <map>

#include "model/record/record.h"
#include "model/vector_clock/causal_context.h"
#include "model/vector_clock/dot.h"

namespace eddy::types {

class DeletedDots {
 public:
  // All that the context of a key's own record notes.
  static DeletedDots NotedIn(const lattice::CausalContext& own);
  // Only what the chunks in the region with this number may still hold.
  static DeletedDots UnsweptIn(const lattice::CausalContext& own, uint8_t region);

  bool empty() const { return last_.empty(); }
  // With all earlier dots of its actor.
  void Add(const lattice::Dot& dot);
  void Join(const DeletedDots& other);

  // Drops the siblings with these dots. False: there was none.
  bool RemoveFrom(lattice::Record* chunk) const;

  // To be joined to the context of the key's own record.
  lattice::CausalContext NoteOfDelete() const;
  lattice::CausalContext NoteOfSweep(uint8_t region) const;

  friend bool operator==(const DeletedDots&, const DeletedDots&) = default;

 private:
  std::map<uint64_t, uint64_t> last_;  // counters, by a hash of their actor
};

}  // namespace eddy::types
