// An entry of an index in a plain bucket: a hidden row (base/rows/row_key.h) that says that one
// write of a key had a term. Each write has entries of its own, so an entry is written once and
// removed once, and no removal can hit the entry of a concurrent write. Pure.
//
//   owner = index ":" term          of an exact index
//         | index "#" shard(1 byte) of an ordered index, by the hash of the key
//   sort  = term(part) key(part) stamp(16 bytes, big-endian)
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rows/row_key.h"
#include "model/record/metadata.h"

namespace eddy::wire {

// So many owners spread an ordered index over the cluster. Each page of a look-up asks them all.
inline constexpr size_t kOrderedIndexShards = 16;

struct IndexEntry {
  lattice::Metadata::Term term;
  std::string key;
  lattice::Metadata::Stamp stamp;

  std::string Name() const;
  static std::optional<IndexEntry> Parse(std::string_view name);
  // What the sort keys of all entries with this term and key begin with.
  std::string Position() const;

  friend bool operator==(const IndexEntry&, const IndexEntry&) = default;
};

// The entries that belong to a value of `key` with this metadata.
std::vector<IndexEntry> EntriesOf(std::string_view key, const lattice::Metadata& metadata);

// The owners of the entries that a look-up lists. An ordered index ignores the term.
std::vector<std::string> OwnersOfEntries(const lattice::Metadata::Term& term);
// The sort keys of the entries whose terms lie in `terms`.
SortRange EntriesWithTerms(const SortRange& terms);

}  // namespace eddy::wire
