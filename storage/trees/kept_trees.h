// Saved Merkle trees, so that a restarted node can be compared without reading all its data. A
// clean stop writes them last of all, with the directory's revision (Engine::Revision), and they
// are trusted while it still has that revision. A running node overwrites the rows of single
// partitions, and its journal says which of them are valid (storage/trees/tree_journal.h).
//
// Rows of Space::kMeta, sealed:
//
//   trees               revision(u64) partition-bits(u8) replicas(digest: of the buckets' numbers)
//   trees/<partition>   tree*, of those that have a record; <partition> in four hexadecimal digits
//   subtrees/<partition>   (n(varint) leaf(varint) leaves)*
//   tree = n(u8) leaves
//   leaves = leaf-count(varint) (gap(varint: empty leaves before it) digest)*
//   digest = u64 high, u64 low
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/trees/tree_keeper.h"

namespace eddy::storage {

// Keeps all that `trees` knows; durable on return. Requires that it is the last to write before the
// directory is closed. An error costs the next start some reading, and nothing else.
// `changes`: a saved ChangeLog (storage/features/change_log.h), which is valid for as long.
[[nodiscard]] Status KeepTrees(Engine* engine, const TreeKeeper& trees,
                               std::string_view changes = {});
// Those `changes`, if the engine had the same `revision` at this start; otherwise empty.
std::string KeptChanges(Engine* engine, uint64_t revision);

// The revision at which KeepTrees ended; nullopt: it never did.
std::optional<uint64_t> RevisionOfKeptTrees(Engine* engine);
// Whether nothing was written since KeepTrees. To be asked before a start writes anything.
bool TreesAreKept(Engine* engine);

// Requires that TreesAreKept said so. Makes known to `trees` what was kept of the same partitions
// and buckets; returns which, ascending. What cannot be read is left to be built. A partition
// that lacks only its subtrees becomes known, but is not returned, so that it is built soon.
std::vector<uint32_t> RestoreTrees(Engine* engine, TreeKeeper* trees);

// Adds the rows of one partition, which must be TreeKeeper::Whole. Returns their bytes.
size_t AppendTreeRows(const TreeKeeper& trees, uint32_t partition, WriteBatch* batch);
Digest XorOfRoots(const TreeKeeper::Trees& trees);
// As RestoreTrees for one partition, if its saved trees have this XorOfRoots.
bool RestorePartition(Engine* engine, uint32_t partition, const Digest& roots, TreeKeeper* trees);

}  // namespace eddy::storage
