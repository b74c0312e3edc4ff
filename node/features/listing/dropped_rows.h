// Removes the rows of deleted tables and indexes from this node's store. They need no tombstones,
// because their ids are never used again and no store takes them back. The census says where they
// are. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "node/background/errand.h"
#include "node/background/scrubber.h"

namespace eddy::node {

class DroppedRows final : public Activity {
 public:
  // The scrubber outlives it.
  DroppedRows(const Setting& setting, const Scrubber& scrubber)
      : setting_(setting), scrubber_(scrubber) {}

  void Start(OpContext& context) override;

 private:
  static constexpr uint32_t kPageRows = 256;
  static constexpr size_t kPageBytes = size_t{1} << 20;

  struct Visit {
    uint32_t partition = 0;
    std::string bucket;
    std::string from = {};  // where the next page begins; empty: it is the first
  };

  void Remove(OpContext& context, storage::StoreResult page);

  const Setting setting_;
  const Scrubber& scrubber_;
  uint64_t planned_survey_ = 0;
  std::deque<Visit> visits_;
  size_t awaited_ = 0;  // verbs
};

}  // namespace eddy::node
