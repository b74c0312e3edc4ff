// Has the store write chunk summaries (storage/chunk_summaries.h), and adds those that are
// missing: of chunks that version 0.1 stored, and after data was lost. One page at a time, within
// the background budget.
//
//   begin ─▶ scan a page ─▶ rewrite its chunks ─┬▶ finish
//                 ▲────────── more rows ────────┘
//
// A step that fails is tried again later.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "node/upkeep/errand.h"

namespace eddy::node {

class SummaryBuild final : public Activity {
 public:
  explicit SummaryBuild(const Setting& setting) : setting_(setting) {}

  void Start(OpContext& context) override;

 private:
  static constexpr uint32_t kPageRows = 256;
  static constexpr size_t kPageBytes = size_t{256} << 10;
  static constexpr Duration kPause = std::chrono::seconds(1);

  enum class Step : uint8_t { kBegin, kScan, kRewrite, kFinish, kDone };

  void OnResult(OpContext& context, storage::StoreResult result);

  const Setting setting_;
  Step step_ = Step::kBegin;
  bool under_way_ = false;
  MonotonicTime not_before_;
  std::string from_;                 // where the next page begins
  std::vector<std::string> chunks_;  // keys of the last page that are still to be rewritten
};

}  // namespace eddy::node
