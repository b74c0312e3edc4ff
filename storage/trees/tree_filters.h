// The invertible filters (storage/trees/invertible_filter.h) of a store's Merkle trees. The trees
// that have records share a fixed amount of memory, so each new filter may shrink the others. A
// filter grows only when its tree is built again.
//
// A filter is used only while it matches its tree's root. So one that is outdated, or has missed a
// change, makes a comparison read whole leaves, and never hides a difference. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/hash.h"
#include "storage/engine.h"
#include "storage/trees/invertible_filter.h"

namespace eddy::storage {

class TreeFilters {
 public:
  struct TreeName {
    uint32_t partition = 0;
    uint64_t n = 0;
    bool is_being_built = false;
  };

  // `bytes_max` leaves out the filters of a partition that is being built again.
  TreeFilters(size_t partitions, size_t bytes_max)
      : blocks_max_(bytes_max / InvertibleFilter::kBlockBytes), partitions_(partitions) {}

  // `root`: of the tree before this change.
  void Toggle(const TreeName& tree, const Digest& root, uint64_t token, const Digest& digest);
  void BeginBuild(uint32_t partition) { partitions_[partition].being_built.clear(); }
  // The trees that were being built replace the known ones, or are added to them.
  void FinishBuild(uint32_t partition, bool adds);

  // As InvertibleFilter::Part, of the known tree with this root. Empty if that has no filter.
  std::vector<Digest> Part(uint32_t partition, uint64_t n, const Digest& root, uint32_t part) const;
  size_t bytes() const;

  // Adds the sealed row `filters/<partition>` of Space::kMeta, which is (n(varint) filter)*, unless
  // it would be empty. Returns its bytes. Older versions ignore it.
  size_t AppendRow(uint32_t partition, WriteBatch* batch) const;
  // Takes the filters of that row, if it can be read.
  void Load(Engine* engine, uint32_t partition);

 private:
  using Filters = std::map<uint64_t, InvertibleFilter>;  // by n
  struct Partition {
    Filters known;
    Filters being_built;
  };

  Filters& FiltersOf(const TreeName& tree);
  // Shrinks the filters for a new one of this tree, and returns its blocks. 0: there is no room.
  size_t MakeRoom(const TreeName& tree);

  size_t blocks_max_;
  std::vector<Partition> partitions_;
};

}  // namespace eddy::storage
