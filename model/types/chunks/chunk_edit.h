// A change of one record of a collection that lies in several (model/types/chunks/chunks.h), as
// whoever has run the command on all of them wants it (model/types/chunks/chunked_key.h): siblings
// that go, fields that are set, and what is added to numbers. As a command it is one of the node's
// own, which no client may send.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "model/record/excerpt.h"
#include "model/record/record.h"
#include "model/types/elements.h"
#include "model/vector_clock/dot.h"

namespace eddy::types {

inline constexpr std::string_view kChunkEdit = "EDDY.CHUNK";

struct ChunkEdit {
  struct Added {
    std::string field;
    std::string value;  // of a number: an amount (model/types/structures/number.h)
    WallTime expires_at = lattice::Sibling::kNever;
    bool adds = false;  // to a number
    lattice::Metadata metadata = {};
    Timestamp written_at = {};  // of a blind addition that this replaces; 0: that of the edit
  };

  unsigned levels = 0;  // the key has at least so many from now on
  std::vector<lattice::Dot> dropped;
  std::vector<Added> added;
  // How far the running totals among the dropped siblings had come. A total that has grown since
  // then keeps only what was added later.
  std::vector<lattice::Mark> marks = {};
  std::vector<lattice::ExpiryChange> expiry_changes = {};
  // Blind values that become ordinary elements (model/types/structures/blind_additions.h).
  std::vector<lattice::Dot> confirmed = {};
  // An absent key has held something in between. Its context gains a dot, which WATCH notices.
  bool spends_dot = false;

  bool empty() const {
    return levels == 0 && dropped.empty() && added.empty() && expiry_changes.empty() &&
           confirmed.empty() && !spends_dot;
  }
};

// What `author` has made of a record that had the siblings `before`.
ChunkEdit EditBetween(std::span<const lattice::Dot> before, const lattice::Record& after,
                      ActorId author);

// The words, packed.
std::string PackChunkEdit(const ChunkEdit& edit);

// How many fresh dots it takes, and its execution. What was not packed here
// changes nothing.
uint64_t DotsOfChunkEdit(std::span<const std::string_view> words);
void EditChunk(std::span<const std::string_view> words, const EditTerms& terms,
               lattice::Excerpt* excerpt);
// The same for an edit that has not been packed, whose values it takes.
void EditChunk(ChunkEdit* edit, const EditTerms& terms, lattice::Excerpt* excerpt);

}  // namespace eddy::types
