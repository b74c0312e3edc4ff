// The hash trees over a clean stop, so that a node which is started again compares at once and
// need not read all that it holds. They are written last of all, with the revision that the
// directory has then (Engine::Revision), and are believed only while it has that still: after a
// crash, or when anybody else has written to the directory, they are built from what is there
// (storage/trees/tree_keeper.h). Nothing has to be removed for that: the first write of a start is
// enough.
//
// Rows of Space::kMeta, sealed:
//
//   trees               revision(u64) partition-bits(u8) replicas(digest: of the buckets' numbers)
//   trees/<partition>   tree*, of those that have a record; <partition> in four hexadecimal digits
//   subtrees/<partition>   (n(varint) leaf(varint) leaves)*; from kFormatOfSubtrees on
//   tree = n(u8) leaves
//   leaves = leaf-count(varint) (gap(varint: empty leaves before it) digest)*
//   digest = u64 high, u64 low
#pragma once

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/trees/tree_keeper.h"

namespace eddy::storage {

// Keeps all that `trees` knows; durable on return. Requires that it is the last to write before the
// directory is closed. An error costs the next start some reading, and nothing else.
[[nodiscard]] Status KeepTrees(Engine* engine, const TreeKeeper& trees);

// Whether nothing was written since KeepTrees. To be asked before a start writes anything.
bool TreesAreKept(Engine* engine);

// Requires that TreesAreKept said so. Makes known to `trees` what was kept of the same partitions
// and buckets; returns which, ascending. What cannot be read is left to be built. A partition
// that lacks only its subtrees becomes known, but is not returned, so that it is built soon.
std::vector<uint32_t> RestoreTrees(Engine* engine, TreeKeeper* trees);

}  // namespace eddy::storage
