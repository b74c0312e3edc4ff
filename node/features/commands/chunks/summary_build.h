// Has the store write chunk summaries (storage/features/chunk_summaries.h), and adds those that are
// missing: of chunks that version 0.1 stored, and after data was lost. A partition that fails is
// tried again later.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/background/partition_scan.h"

namespace eddy::node {

class SummaryBuild final : public ScanConsumer {
 public:
  explicit SummaryBuild(unsigned partition_bits) : partitions_(uint32_t{1} << partition_bits) {}

  Rows rows() const override { return Rows::kDigestsAndSummaries; }
  std::optional<uint32_t> Due(MonotonicTime now) override;
  std::optional<Verbs> Join(MonotonicTime now, uint32_t partition) override;
  Verbs Feed(OpContext& context, std::vector<storage::ScannedRow> rows,
             const std::string& next) override;
  bool Continues(const storage::StoreResult& result) override;
  void End(OpContext& context, bool is_complete) override;

 private:
  const uint32_t partitions_;
  uint32_t next_ = 0;  // `partitions_`: no summary is missing
  bool has_begun_ = false;
  MonotonicTime not_before_;
};

}  // namespace eddy::node
