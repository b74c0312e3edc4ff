// Narrows the leaves in which two replicas differ to single tokens, so that their equal records are
// not read. The caller fetches each part of the invertible filter that Next names, from both
// replicas (storage/trees/invertible_filter.h). A part with too many differences is asked for again
// in halves.
//
// A token that is left out had the same records on both replicas when each gave its part. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/hash.h"
#include "node/anti_entropy/tree_comparison.h"
#include "storage/trees/invertible_filter.h"

namespace eddy::node {

class Narrowing {
 public:
  // nullopt: all differences are known.
  std::optional<uint32_t> Next() const;
  // Requires a Next, and InvertibleFilter::kBlockCells cells in each span.
  void Compare(std::span<const Digest> ours, std::span<const Digest> theirs);

  // What is still to be read of these ascending ranges. Those that are empty here stay whole.
  // Requires that there is no Next.
  std::vector<TreeComparison::Range> Apply(std::span<const TreeComparison::Range> ranges);

 private:
  // The last is next, so that a difference which is too large shows after a few questions.
  std::vector<uint32_t> parts_ = {storage::InvertibleFilter::kWholePart};
  std::vector<storage::TokenSpan> differences_;
};

}  // namespace eddy::node
